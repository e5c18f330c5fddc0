// The releases of nftables and iproute2 with which scenarios run: those of this machine, those of Debian 11, the oldest supported, and
// newer ones.

import { existsSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { home } from '../../support/skein-command';
import { lackingNamespaces } from './run-scenario';

export interface ToolRelease {
  readonly title: string;
  readonly environment: NodeJS.ProcessEnv;
  /** Why this machine can't run scenarios with it; null if it can. */
  readonly lacking: string | null;
}

const folderOf = (name: string): string => join(home, '.skein', 'tools', name);
const lackingTools = (name: string): string | null =>
  existsSync(folderOf(name)) ? null : `not installed: node tools/setup/provide.mjs ${name}`;

export const oldNft = join(folderOf('tools-bullseye'), 'nft');

export async function toolReleases(): Promise<[own: ToolRelease, oldest: ToolRelease]> {
  const lacking = await lackingNamespaces();
  const old = folderOf('tools-bullseye');
  const environment = {
    PATH: `${old}:${process.env['PATH']}`,
    LD_LIBRARY_PATH: join(old, 'usr', 'lib', `${machine()}-linux-gnu`),
  };
  return [
    { title: 'of this machine', environment: {}, lacking },
    { title: 'of Debian 11', environment, lacking: lacking ?? lackingTools('tools-bullseye') },
  ];
}

/** Their libraries need a newer libc, so Node is started by that libc's loader. Only for scenarios that start no other Node. */
export async function newerNftables(): Promise<ToolRelease[]> {
  const lacking = await lackingNamespaces();
  const releases = { 'of Debian 13': 'nftables-trixie', 'of Debian testing': 'nftables-testing' };
  return Object.entries(releases).map(([title, name]) => ({
    title,
    environment: {
      PATH: `${folderOf(name)}:${process.env['PATH']}`,
      SKEIN_LOADER: join(folderOf(name), 'loader'),
    },
    lacking: lacking ?? lackingTools(name),
  }));
}
