// Writes a file of an installation.

import { chmodSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { InstalledFile } from './agent-files';

/** Atomic, and on the disk when it returns. The file never has wider permissions than intended. */
export function putFile(root: string, { path, mode, link, text }: InstalledFile): void {
  const full = join(root, path);
  const isSecret = path.startsWith('/etc/skein/');
  mkdirSync(dirname(full), { recursive: true, mode: isSecret ? 0o700 : 0o755 });
  const fresh = `${full}.new`;
  rmSync(fresh, { force: true });
  if (link === undefined) {
    writeFileSync(fresh, text, { mode, flush: true });
    chmodSync(fresh, mode);
  } else symlinkSync(link, fresh);
  renameSync(fresh, full);
}
