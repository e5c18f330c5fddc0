// The releases of nftables and iproute2 with which scenarios run: those of this machine, and those of Debian 11, the oldest supported.

import { existsSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { home } from '../support/skein-command';
import { lackingNamespaces } from './run-scenario';

export interface ToolRelease {
  readonly title: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Why this machine can't run scenarios with it; null if it can. */
  readonly lacking: string | null;
}

export async function toolReleases(): Promise<ToolRelease[]> {
  const lacking = await lackingNamespaces();
  const old = join(home, '.skein', 'tools', 'tools-bullseye');
  const missing = 'tools-bullseye is not installed: node tools/setup/provide.mjs tools-bullseye';
  const environment = {
    PATH: `${old}:${process.env['PATH']}`,
    LD_LIBRARY_PATH: join(old, 'usr', 'lib', `${machine()}-linux-gnu`),
  };
  return [
    { title: 'of this machine', environment: {}, lacking },
    { title: 'of Debian 11', environment, lacking: lacking ?? (existsSync(old) ? null : missing) },
  ];
}
