// The file with the state from which the host runs while no manager answers. Only root may read it, since listings may contain secrets.

import {
  closeSync,
  fdatasync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { StateFile } from '@skein/agent';
import { Mutex, type Time } from '@skein/basics';
import { readOwnFile } from '@skein/machine';
import type { UnsavedFiles } from './unsaved-files';

export const stateFileName = 'saved-state.jsonl';

/** The file is written again when its changes are larger than this, and than the state itself. */
const leastChangesBytes = 1_024 * 1_024;
/** Changes that nobody waits for are synced together, after this time. */
const syncAfterMs = 200;

export class DiskStateFile implements StateFile {
  readonly #path: string;
  /** Open for appending. Undefined: the next write must write the whole state. */
  #file: number | undefined;
  #bytes = { whole: 0, changes: 0 };
  #isSynced = true;
  /** A descriptor is closed only after its syncs. */
  readonly #syncs = new Mutex();
  #cancelSync: (() => void) | undefined;
  #writeWhole = (): void => undefined;
  /** The last attempt has failed, and `unsaved` repeats it. */
  #isFailing = false;

  constructor(
    private readonly folder: string,
    private readonly unsaved: Pick<UnsavedFiles, 'save'>,
    private readonly time: Pick<Time, 'after'>,
  ) {
    this.#path = join(folder, stateFileName);
  }

  read(): string | undefined {
    try {
      return readOwnFile(this.#path);
    } catch {
      return undefined;
    }
  }

  write(whole: () => string, line?: string): void {
    this.#writeWhole = () =>
      this.unsaved.save('the state to run from without a manager', () => this.#replace(whole()));
    const hasRoom = this.#bytes.changes < Math.max(leastChangesBytes, this.#bytes.whole);
    if (this.#isFailing) return;
    if (line === undefined || this.#file === undefined || !hasRoom) return this.#writeWhole();
    try {
      writeFileSync(this.#file, line);
    } catch {
      // The last line may be incomplete, so nothing more is appended.
      return this.#writeWhole();
    }
    this.#bytes.changes += line.length;
    this.#isSynced = false;
    this.#cancelSync ??= this.time.after(syncAfterMs, () => void this.sync());
  }

  sync(): Promise<void> {
    this.#cancelSync?.();
    this.#cancelSync = undefined;
    return this.#syncs.pass(async () => {
      if (this.#isSynced || this.#file === undefined) return;
      this.#isSynced = true;
      await promisify(fdatasync)(this.#file).catch(() => this.#writeWhole());
    });
  }

  async close(): Promise<void> {
    await this.sync();
    this.#closeFile();
  }

  #replace(text: string): void {
    const fresh = `${this.#path}.new`;
    this.#closeFile();
    this.#isFailing = true;
    try {
      this.#file = openSync(fresh, 'w', 0o600);
      writeFileSync(this.#file, text);
      fsyncSync(this.#file);
      renameSync(fresh, this.#path);
    } catch (thrown) {
      // Invariant (P1): an outdated state is never run from.
      this.#closeFile();
      for (const path of [this.#path, fresh]) rmSync(path, { force: true });
      throw thrown;
    } finally {
      this.#syncFolder();
    }
    [this.#bytes, this.#isSynced, this.#isFailing] = [
      { whole: text.length, changes: 0 },
      true,
      false,
    ];
  }

  #syncFolder(): void {
    const folder = openSync(this.folder, 'r');
    try {
      fsyncSync(folder);
    } finally {
      closeSync(folder);
    }
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) void this.#syncs.pass(async () => closeSync(file));
  }
}
