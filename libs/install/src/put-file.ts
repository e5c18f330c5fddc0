// Writes a file of an installation.

import { dirname, join } from 'node:path';
import { ensureFolder, replaceFile, replaceLink } from '@skein/machine';
import type { InstalledFile } from './agent-files';

/** Atomic, and on the disk when it returns. The file never has wider permissions than intended. */
export function putFile(root: string, { path, mode, link, text }: InstalledFile): void {
  const full = join(root, path);
  const isSecret = path.startsWith('/etc/skein/');
  ensureFolder(dirname(full), isSecret ? 0o700 : 0o755);
  if (link === undefined) replaceFile(full, text, { mode });
  else replaceLink(full, link);
}
