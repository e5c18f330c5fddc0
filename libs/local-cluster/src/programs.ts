// Finds the programs that a local cluster needs: in the Debian package, on PATH, or where set-up has unpacked them
// (tools/setup/programs.mjs).

import { existsSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { remedyFor } from '@skein/machine';

/** Folders in .skein/tools that contain programs of unpacked packages. */
const unpacked = ['nats-server', 'nftables', 'iputils-ping', 'iproute2'];

export type Program =
  | 'nats-server'
  | 'etcd'
  | 'ping'
  | 'ip'
  | 'nft'
  | 'unshare'
  | 'nsenter'
  | 'mount';

/** PATH for the programs in a cluster. Adds the folders of `ip` and `bridge`, which ordinary users often lack. */
export function searchPath(home: string, path: string): string {
  const folders = `${path}:/usr/local/sbin:/usr/sbin:/sbin`.split(':').filter((dir) => dir !== '');
  const places = unpacked.map((place) => join(home, '.skein', 'tools', place));
  const packaged = [join(home, 'nats')].filter((folder) => existsSync(folder));
  return [...new Set([...packaged, ...folders, ...places])].join(':');
}

/** LD_LIBRARY_PATH for the programs in a cluster, with which agents find the libnftables that set-up has unpacked. */
export function libraryPath(home: string): string | undefined {
  const unpackedNftables = join(home, '.skein', 'tools', 'nftables');
  if (!existsSync(unpackedNftables)) return process.env['LD_LIBRARY_PATH'];
  return ['lib', 'usr/lib']
    .map((lib) => join(unpackedNftables, lib, `${machine()}-linux-gnu`))
    .join(':');
}

/** The path of a program. Throws `unavailable` with instructions if it is not found. */
export function findProgram(program: Program, home: string, path: string): string {
  const found = searchPath(home, path)
    .split(':')
    .map((dir) => join(dir, program))
    .find((candidate) => existsSync(candidate) && statSync(candidate).isFile());
  if (found === undefined) {
    const message = `${program} is not on PATH; ${remedyFor(program, home)}`;
    throw new SkeinError('unavailable', message, { facts: { program } });
  }
  return found;
}
