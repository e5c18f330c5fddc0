// A release of this clone, signed with a key of its own, and served in the hosts' internet.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { makeRelease, type Architecture } from '@skein/release';
import { demand, soon } from '../checks';
import { execute, succeeded } from '../execute';
import { internetAddress, type HostId, type Hosts } from '../hosts';
import type { RunOptions } from '../systems';

const port = 8000;
export const downloadUrl = `http://${internetAddress}:${port}`;
/** As on the page about the installation, with the download program that every host here has. */
export const installLine = (args = ''): string =>
  `busybox wget -qO- ${downloadUrl}/install.sh | sh -s -- ${args}`;

export interface Repository {
  readonly folder: string;
  readonly version: string;
}

/** Debian packages that are in `work/release` already stay in the repository. */
export async function makeRepository(
  work: string,
  architectures: readonly Architecture[],
  { home, signal, step }: RunOptions,
): Promise<Repository> {
  const [out, keys] = [join(work, 'release'), join(work, 'gpg')];
  mkdirSync(keys, { mode: 0o700 });
  const variables = { GNUPGHOME: keys };
  const env = { ...process.env, ...variables };
  const key = 'trial@example.test';
  try {
    const generate = ['--quick-generate-key', key, 'ed25519', 'sign', 'never'];
    succeeded(await execute(['gpg', '--batch', '--passphrase', '', ...generate], { signal, env }));
    const choices = { architectures, kinds: ['deb', 'archive'], isQuick: true } as const;
    const signing = { key, variables, url: downloadUrl };
    const { version } = await makeRelease({ home, out, signal, step, ...choices, ...signing });
    return { folder: out, version };
  } finally {
    // Ends the agent that gpg has started for this folder, also if the run was canceled.
    await execute(['gpgconf', '--kill', 'all'], { signal: new AbortController().signal, env });
  }
}

/** The server ends with the hosts. `system` is any root file system of this machine's processor type. */
export async function serve(hosts: Hosts, { folder }: Repository, system: string): Promise<void> {
  const busybox = join(system, 'usr/bin/busybox');
  hosts.startOutside([busybox, 'httpd', '-f', '-p', `${internetAddress}:${port}`, '-h', folder]);
  await soon(() => hosts.outside('"$1" wget -qO- "$2/SHA256SUMS"', busybox, downloadUrl));
}

/** The hosts' internet has no mirror of Debian. They have Skein's dependencies already. */
export async function forgetMirrors(hosts: Hosts, host: HostId): Promise<void> {
  await hosts.on(host, 'rm -f /etc/apt/sources.list');
}

export function tokenIn(printed: string): string {
  const [token] = /skein1-\S+/.exec(printed) ?? [];
  demand(token !== undefined, `no token in: ${printed}`);
  return token;
}

/** Throws unless the cluster has exactly these hosts, all up and with this version. */
export async function demandHosts(
  hosts: Hosts,
  wanted: readonly HostId[],
  version: string,
): Promise<string> {
  const listed = await hosts.on('h1', 'skein host list');
  const rows = listed
    .split('\n')
    .slice(1)
    .map((row) => row.trim().split(/\s+/));
  const found = rows.map((cells) => [cells[0], cells[1], cells.at(-1)].join(' ')).join(', ');
  demand(
    found === wanted.map((host) => `${host} up ${version}`).join(', '),
    `host list shows: ${listed}`,
  );
  return `host list: ${found}`;
}

/** Attaches a new namespace of each host to a new network, and pings from the first to the others. */
export async function pingAcross(
  hosts: Hosts,
  all: readonly [HostId, ...HostId[]],
): Promise<string> {
  await hosts.on('h1', 'skein network create pings --subnet 10.1.0.0/24');
  const addresses: string[] = [];
  for (const [at, host] of all.entries()) {
    const [name, address] = [`box${at}`, `10.1.0.${at + 10}`];
    await hosts.on(host, `ip netns add ${name}`);
    await hosts.on(
      'h1',
      `skein attach pings --host ${host} --netns /run/netns/${name} --address ${address} --wait 30000`,
    );
    addresses.push(address);
  }
  for (const address of addresses.slice(1))
    await hosts.on(all[0], `ip netns exec box0 ping -c 1 -W 10 ${address}`);
  return `an endpoint on ${all[0]} reaches those on ${all.slice(1).join(', ')}`;
}
