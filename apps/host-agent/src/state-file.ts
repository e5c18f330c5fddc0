// The file with the state from which the host runs while no manager answers. Only root may read it,
// since listings may contain secrets. No method throws: `UnsavedFiles` retries after a failure.

import { join } from 'node:path';
import type { StateFile } from '@skein/agent';
import type { Time } from '@skein/basics';
import { Journal } from '@skein/machine';
import type { UnsavedFiles } from './unsaved-files';

export const stateFileName = 'saved-state.jsonl';

const compactAfterBytes = 1_024 * 1_024;
/** Changes that nobody waits for are synced together, after this time. */
const syncAfterMs = 200;

export class DiskStateFile implements StateFile {
  readonly #journal: Journal;
  #cancelSync: (() => void) | undefined;
  #whole = (): string => '';
  /** The last attempt has failed, and `unsaved` repeats it. */
  #isFailing = false;
  #isDiscarded = false;

  constructor(
    folder: string,
    private readonly unsaved: Pick<UnsavedFiles, 'save'>,
    private readonly time: Pick<Time, 'after'>,
  ) {
    this.#journal = new Journal(join(folder, stateFileName), { compactAfterBytes });
  }

  read(): string | undefined {
    return this.#journal.read();
  }

  write(whole: () => string, line?: string): void {
    this.#whole = whole;
    if (line === undefined || !this.#journal.append(line)) return this.#replace();
    this.#cancelSync ??= this.time.after(syncAfterMs, () => void this.sync());
  }

  async sync(): Promise<boolean> {
    this.#cancelSync?.();
    this.#cancelSync = undefined;
    if (!(await this.#journal.sync()) && !this.#isDiscarded) this.#replace();
    return !this.#isFailing && !this.#isDiscarded;
  }

  discard(): void {
    this.#isDiscarded = true;
    this.unsaved.save('the deletion of its outdated state', () => {
      // A retry must not delete a state that was written since.
      if (this.#isDiscarded) this.#journal.remove();
    });
  }

  async close(): Promise<void> {
    await this.sync();
    this.#journal.close();
  }

  #replace(): void {
    if (this.#isFailing) return;
    this.#isFailing = true;
    this.#journal.close();
    this.unsaved.save('the state to run from without a manager', () => {
      this.#journal.replace(this.#whole());
      this.#isFailing = false;
      this.#isDiscarded = false;
    });
  }
}
