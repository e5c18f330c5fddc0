// A file that begins with a whole state, to which changes are appended as lines. Only its owner can
// read it. A write that fails keeps all that the file had, but may leave an incomplete line, as a
// crash may. So the first write, and the one after a failure, must replace the file.

import { closeSync, fdatasync, fdatasyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { Mutex, tryOr } from '@skein/basics';
import { readOwnFile } from './own-file';
import { replaceFile, syncFolder } from './write-file';

export class Journal {
  /** Open for appending, unless the next write must replace the file. */
  #file: number | undefined;
  #roomBytes = 0;
  #isSynced = true;
  /** A descriptor is closed only after its syncs. */
  readonly #syncs = new Mutex();

  /** The file is replaced when its changes exceed `compactAfterBytes` and the whole state. */
  constructor(
    readonly path: string,
    private readonly options: { compactAfterBytes: number; isVolatile?: boolean },
  ) {}

  /**
   * Returns undefined if the file cannot be read. A power cut may leave the changes since the last
   * sync incomplete, or filled with zeros. They are left out, with all that follows.
   */
  read(): string | undefined {
    const [text] = tryOr(() => readOwnFile(this.path).split('\0', 1), []);
    return text?.includes('\n') ? text.slice(0, text.lastIndexOf('\n') + 1) : text;
  }

  /** Throws if it fails. */
  replace(whole: string): void {
    this.close();
    replaceFile(this.path, whole, this.options);
    this.#file = openSync(this.path, 'a');
    this.#roomBytes = Math.max(this.options.compactAfterBytes, Buffer.byteLength(whole));
    this.#isSynced = true;
  }

  /** Returns false if the caller must use `replace` instead. */
  append(lines: string, { mustSync = false } = {}): boolean {
    if (this.#file === undefined || this.#roomBytes <= 0) return false;
    try {
      writeFileSync(this.#file, lines);
      if (mustSync) fdatasyncSync(this.#file);
    } catch {
      this.close();
      return false;
    }
    this.#roomBytes -= Buffer.byteLength(lines);
    this.#isSynced = mustSync;
    return true;
  }

  /** Resolves true when the appended lines are on the disk, or false if they may never be. */
  sync(): Promise<boolean> {
    return this.#syncs.pass(async () => {
      if (this.#isSynced || this.#file === undefined) return this.#isSynced;
      this.#isSynced = true;
      try {
        await promisify(fdatasync)(this.#file);
        return true;
      } catch {
        // The kernel reports a lost write only once, so a second sync would prove nothing.
        this.close();
        this.#isSynced = false;
        return false;
      }
    });
  }

  remove(): void {
    this.close();
    rmSync(this.path, { force: true });
    if (!this.options.isVolatile) syncFolder(dirname(this.path));
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) void this.#syncs.pass(async () => closeSync(file));
  }
}
