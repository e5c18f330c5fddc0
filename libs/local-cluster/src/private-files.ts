// Makes a cluster's state, keys, logs and sockets readable only by the user who started it, including those of
// earlier releases.

import { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const folderMode = 0o700;
export const fileMode = 0o600;

/** Creates the folder if it is missing. */
export function ensurePrivateFolder(path: string): void {
  mkdirSync(path, { recursive: true, mode: folderMode });
  chmodSync(path, folderMode);
}

/** The folder and its contents, except folders with these names, whose files belong to other users. */
export function makePrivate(folder: string, except: readonly string[] = []): void {
  ensurePrivateFolder(folder);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      if (!except.includes(entry.name)) makePrivate(path, except);
    } else if (!entry.isSymbolicLink()) chmodSync(path, fileMode);
  }
}
