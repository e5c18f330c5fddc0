// The quick run must pass on a minimal Debian, but the machine of CI has many more programs. So CI
// gives the quick run's files a PATH with only the programs of such a system and of the set-up.

import { existsSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onPath } from '../setup/process.mjs';
import { providedCommands } from '../setup/programs.mjs';

/** A local cluster appends these to its PATH. */
const adminFolders = ['/usr/local/sbin', '/usr/sbin', '/sbin'];
const refusal = `#!/bin/sh
echo "\${0##*/}: a minimal Debian lacks this program, and the set-up does not provide it" >&2
exit 127
`;

const namesIn = (folder) => (existsSync(folder) ? readdirSync(folder) : []);

/** Fills the folder with links to this machine's programs. `system` is a root file system. */
export function writeMinimalPath(system, folder) {
  const ofSystem = ['usr/bin', 'usr/sbin'].flatMap((place) => readdirSync(join(system, place)));
  const allowed = new Set([...ofSystem, ...providedCommands, 'node', 'npm', 'npx']);
  mkdirSync(folder);
  for (const name of allowed) {
    const program = onPath(name);
    if (program !== null) symlinkSync(program, join(folder, name));
  }
  for (const name of new Set(adminFolders.flatMap(namesIn)).difference(allowed))
    writeFileSync(join(folder, name), refusal, { mode: 0o755 });
  return folder;
}
