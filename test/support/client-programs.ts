// Others' programs with which Skein is tested as their users would: on PATH, or unpacked by `node tools/setup/provide.mjs`.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { home } from './skein-command';

export interface ClientProgram {
  readonly path: string;
  /** Why the program can't be run here; null if it can. */
  readonly lacking: string | null;
}

/** What `provide.mjs` calls each of them. */
const provided = {
  traefik: 'clients',
  cnitool: 'clients',
  'kube-apiserver': 'kubernetes',
} as const;

export function clientProgram(name: keyof typeof provided): ClientProgram {
  const unpacked = join(home, '.skein', 'tools', provided[name], 'bin');
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), unpacked];
  const path = folders.map((folder) => join(folder, name)).find((each) => existsSync(each));
  if (path !== undefined) return { path, lacking: null };
  return { path: name, lacking: `not installed: node tools/setup/provide.mjs ${provided[name]}` };
}
