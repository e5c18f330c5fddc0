// Others' programs with which Skein is tested as their users would: on PATH, or unpacked by `node tools/setup/provide.mjs clients`.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { home } from './skein-command';

export interface ClientProgram {
  readonly path: string;
  /** Why the program can't be run here; null if it can. */
  readonly lacking: string | null;
}

export function clientProgram(name: 'traefik' | 'cnitool'): ClientProgram {
  const unpacked = join(home, '.skein', 'tools', 'clients', 'bin');
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), unpacked];
  const path = folders.map((folder) => join(folder, name)).find((each) => existsSync(each));
  if (path !== undefined) return { path, lacking: null };
  return { path: name, lacking: 'not installed: node tools/setup/provide.mjs clients' };
}
