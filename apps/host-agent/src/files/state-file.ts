// The file with the state from which the host runs while no manager answers. Only root may read it,
// since listings may contain secrets. No method throws: `UnsavedFiles` retries after a failure.
//
// Invariant (P14): while the disk is full, the state goes to a file in memory. Otherwise an agent
// that restarts would find an older state than its kernel has, and unplug running containers.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { StateFile } from '@skein/agent';
import type { Time } from '@skein/basics';
import { ensureFolder, Journal } from '@skein/machine';
import type { UnsavedFiles } from './unsaved-files';

export const stateFileName = 'saved-state.jsonl';

const compactAfterBytes = 1_024 * 1_024;
/** Changes that nobody waits for are synced together, after this time. */
const syncAfterMs = 200;

export class DiskStateFile implements StateFile {
  readonly #journal: Journal;
  readonly #inMemory: Journal;
  #cancelSync: (() => void) | undefined;
  #whole = (): string => '';
  /** The last attempt has failed, and `unsaved` repeats it. */
  #isFailing = false;
  #isDiscarded = false;

  constructor(
    { folder, inMemory }: { readonly folder: string; readonly inMemory: string },
    private readonly unsaved: Pick<UnsavedFiles, 'save'>,
    private readonly time: Pick<Time, 'after'>,
  ) {
    this.#journal = new Journal(join(folder, stateFileName), { compactAfterBytes });
    this.#inMemory = new Journal(inMemory, { compactAfterBytes, isVolatile: true });
  }

  read(): string | undefined {
    return this.#journal.read();
  }

  readUnsaved(): string | undefined {
    return this.#inMemory.read();
  }

  write(whole: () => string, line?: string): void {
    this.#whole = whole;
    if (this.#isFailing) return this.#keepInMemory(line);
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
    this.#inMemory.close();
    this.#journal.close();
  }

  #replace(): void {
    if (this.#isFailing) return;
    this.#isFailing = true;
    this.#journal.close();
    this.unsaved.save('the state to run from without a manager', () => {
      this.#journal.replace(this.#whole());
      if (existsSync(this.#inMemory.path)) this.#inMemory.remove();
      this.#isFailing = false;
      this.#isDiscarded = false;
    });
    if (this.#isFailing) this.#keepInMemory();
  }

  #keepInMemory(line?: string): void {
    if (line !== undefined && this.#inMemory.append(line)) return;
    try {
      ensureFolder(dirname(this.#inMemory.path), 0o700);
      this.#inMemory.replace(this.#whole());
    } catch {
      // No file has the present state, so the next run must wait for a manager.
      if (existsSync(this.#inMemory.path)) this.#inMemory.remove();
      this.discard();
    }
  }
}
