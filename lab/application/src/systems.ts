// What a run needs before its first host boots: programs of this machine, root file systems, and the Debian package.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import { makeRelease, type Architecture } from '@skein/release';
import { execute, succeeded } from './execute';

/** `compose` is the major version of Docker Compose. */
export const distributions = {
  'debian-11': { suite: 'bullseye', compose: 1, hasPodman5: false },
  'debian-12': { suite: 'bookworm', compose: 1, hasPodman5: false },
  'debian-13': { suite: 'trixie', compose: 2, hasPodman5: true },
  'debian-testing': { suite: 'testing', compose: 2, hasPodman5: true },
} as const;
export type Distribution = keyof typeof distributions;

export interface RunOptions {
  readonly home: string;
  /** Names of steps. Default: all. */
  readonly only?: readonly string[] | undefined;
  /** Default: a package of this clone. */
  readonly debianPackage?: string | undefined;
  readonly signal: AbortSignal;
  readonly step: (text: string) => void;
  readonly detail: (text: string) => void;
}

const downloadTimeoutMs = 1_800_000;

/** Returns the folder of a root file system of systems.sh. */
export async function system(
  kind:
    | 'host'
    | 'edge'
    | 'firewalls'
    | 'desktop'
    | 'rootless'
    | 'podman-6'
    | 'bench'
    | 'guest'
    | 'arm64'
    | 'cloud'
    | 'reader'
    | 'image'
    | 'clusters'
    | 'laptop'
    | 'roaming'
    | 'installer'
    | 'minimal',
  distribution: Distribution,
  { home, signal, step }: Pick<RunOptions, 'home' | 'signal' | 'step'>,
): Promise<string> {
  step(`prepare the ${kind} system of ${distribution}; the first time takes some minutes`);
  const command = [
    join(home, 'lab/application/systems.sh'),
    kind,
    distributions[distribution].suite,
  ];
  return succeeded(await execute(command, { signal, timeoutMs: downloadTimeoutMs }));
}

/** Returns the path of a program that the machine may lack, and unpacks it first if need be. */
export async function provided(
  program: string,
  { home, signal }: Pick<RunOptions, 'home' | 'signal'>,
): Promise<string> {
  const command = [process.execPath, join(home, 'tools/setup/provide.mjs'), program];
  return succeeded(await execute(command, { signal, timeoutMs: downloadTimeoutMs }));
}

export const ownArchitecture: Architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';

/** Returns the path of a Debian package of the clone's build, for this machine's processor. */
export async function quickPackage(
  out: string,
  { home, signal }: Pick<RunOptions, 'home' | 'signal'>,
): Promise<string> {
  const choices = { architectures: [ownArchitecture], kinds: ['deb'], isQuick: true } as const;
  const { files } = await makeRelease({ home, out, signal, step: () => undefined, ...choices });
  return join(out, files.find((name) => name.endsWith('.deb')) ?? '');
}

/** Runs the work with the given package, or with a temporary one of this clone. */
export async function withPackage<Result>(
  { home, signal, debianPackage }: RunOptions,
  work: (debianPackage: string) => Promise<Result>,
): Promise<Result> {
  if (debianPackage !== undefined) return work(debianPackage);
  const folder = mkdtempSync(join(tmpdir(), 'skein-package-'));
  try {
    return await work(await quickPackage(folder, { home, signal }));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Debian's packages, for the programs that have another name. */
const packageOf: Readonly<Record<string, string>> = {
  'qemu-system-x86_64': 'qemu-system-x86',
  'qemu-system-aarch64': 'qemu-system-arm',
  'qemu-aarch64-static': 'qemu-user-static',
  'wg-quick': 'wireguard-tools',
  gpg: 'gnupg',
  'mkfs.ext4': 'e2fsprogs',
};

/** What this machine lacks to boot hosts, and to run these further programs. */
export async function lackingForHosts(
  programs: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const has = async (script: string): Promise<boolean> =>
    (await execute(['sh', '-c', script], { signal })).code === 0;
  const lacking = [
    ...(process.getuid?.() === 0 ? [] : ['root']),
    ...((await has('findmnt -t cgroup2')) ? [] : ['a mounted cgroup2 file system']),
  ];
  for (const program of ['debootstrap', ...programs]) {
    if (await has(`command -v ${program}`)) continue;
    lacking.push(`${program} (apt install ${packageOf[program] ?? program})`);
  }
  return lacking;
}

export async function demandMachine(
  what: string,
  programs: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const lacking = await lackingForHosts(programs, signal);
  if (lacking.length > 0)
    throw new SkeinError('unavailable', `verify ${what} needs ${lacking.join(' and ')}`);
}
