// Files that a container controls. Such a file may be a link, a pipe, a device or very large.

import { closeSync, constants, fstatSync, openSync, readSync, statSync } from 'node:fs';

const maxBytes = 1_024 * 1_024;

/** Returns the first MiB of a regular file. Undefined if there is none that can be read. */
export function readForeignFile(path: string): string | undefined {
  let file: number | undefined;
  try {
    // Opening a device may already have an effect.
    if (!statSync(path).isFile()) return undefined;
    // eslint-disable-next-line skein/one-file-writer -- it is opened for reading
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const bytes = Buffer.alloc(Math.min(fstatSync(file).size, maxBytes));
    return bytes.toString('utf8', 0, readSync(file, bytes));
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
