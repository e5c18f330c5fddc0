// Writes files. New content goes to a temporary file, which is then renamed. So a reader, a crash
// or a full disk finds either the old content or the new. One process at a time may write a path.
// All functions throw Node's error, with its `code`.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { succeeds } from '@skein/basics';

export interface WriteOptions {
  /** The umask does not apply. By default, only the owner can read the file. */
  readonly mode?: number;
  readonly owner?: { readonly uid: number; readonly gid: number };
  /** The file need not survive a power cut, so the call does not wait for the disk. */
  readonly isVolatile?: boolean;
  /** An existing file is not replaced: the call throws `EEXIST`. */
  readonly isExclusive?: boolean;
  /** The end of the temporary file's name. It is fixed, so that crashes leave at most one file. */
  readonly suffix?: string;
}

/** Creates or replaces a file. The file is on the disk when the call returns. */
export function replaceFile(path: string, text: string, options: WriteOptions = {}): void {
  const draft = new DraftFile(path, options);
  try {
    draft.write(text);
    draft.commit();
  } finally {
    draft.close();
  }
}

/** The next content of a file, for callers that write it in chunks. Always call `close`. */
export class DraftFile {
  readonly #temporary: string;
  readonly #file: number;

  constructor(
    private readonly path: string,
    private readonly options: WriteOptions,
  ) {
    this.#temporary = freeTemporaryPath(path, options.suffix);
    this.#file = fs.openSync(this.#temporary, 'wx', 0o600);
  }

  write(chunk: string | Uint8Array): void {
    fs.writeFileSync(this.#file, chunk);
  }

  commit(): void {
    const { mode = 0o600, owner, isVolatile, isExclusive } = this.options;
    if (owner !== undefined) fs.fchownSync(this.#file, owner.uid, owner.gid);
    // A backup may go to a file system such as FAT, which refuses to change a mode.
    if (mode !== 0o600) fs.fchmodSync(this.#file, mode);
    if (!isVolatile) fs.fsyncSync(this.#file);
    if (isExclusive) fs.linkSync(this.#temporary, this.path);
    else fs.renameSync(this.#temporary, this.path);
    if (!isVolatile) syncFolder(dirname(this.path));
  }

  close(): void {
    fs.closeSync(this.#file);
    fs.rmSync(this.#temporary, { force: true });
  }
}

/** Creates or replaces a symbolic link. */
export function replaceLink(path: string, target: string): void {
  const temporary = freeTemporaryPath(path);
  try {
    fs.symlinkSync(target, temporary);
    moveFile(temporary, path);
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}

/** Writes an empty file, of which only the existence or the time matters. It is not synced. */
export function writeMarker(path: string): void {
  fs.writeFileSync(path, '');
}

/** Call this before printing a secret. If the shell has made a file for the output, only its owner can then read it. */
export function makeOutputPrivate(output = 1): void {
  const file = fs.fstatSync(output);
  // A file with content is a log. A file system such as FAT has no modes.
  if (file.isFile() && file.size === 0) succeeds(() => fs.fchmodSync(output, 0o600));
}

/** Renames a file, a folder or a socket. */
export function moveFile(from: string, to: string, { isVolatile = false } = {}): void {
  fs.renameSync(from, to);
  if (!isVolatile) new Set([dirname(to), dirname(from)]).forEach(syncFolder);
}

/** Creates a folder and its parents, if they are missing, so that they survive a power cut. */
export function ensureFolder(path: string, mode = 0o755): void {
  if (fs.existsSync(path)) return;
  ensureFolder(dirname(path), mode);
  const isNew = fs.mkdirSync(path, { recursive: true, mode }) !== undefined;
  // A strict umask must not close a folder that other users need.
  if (isNew) fs.chmodSync(path, mode);
  syncFolder(dirname(path));
}

export function syncFile(path: string): void {
  const file = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(file);
  } finally {
    fs.closeSync(file);
  }
}

/** A new, changed or deleted name survives a power cut only after its folder was synced. */
export function syncFolder(path: string): void {
  try {
    syncFile(path);
  } catch (thrown) {
    // Some network file systems cannot sync a folder, and nor can a user who may only write to it.
    const { code } = thrown as NodeJS.ErrnoException;
    if (code !== 'EINVAL' && code !== 'EACCES') throw thrown;
  }
}

/** A crash may have left a file at this path, or another user may have put a link there. */
function freeTemporaryPath(path: string, suffix = '.new'): string {
  fs.rmSync(path + suffix, { force: true });
  return path + suffix;
}
