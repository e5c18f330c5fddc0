// Files that no person writes: Skein's own state and program, and those of the kernel or a container engine.

import { readFileSync } from 'node:fs';

/** The exact text. Throws Node's error, with its `code`. Not for a file that a setting or an option names. */
export function readOwnFile(path: string | URL): string {
  return readFileSync(path, 'utf8');
}
