// Programs that resolve names with glibc, musl and Go's resolver, and a name server outside of Skein for the hosts of a cluster.

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type DockerStack, hostIds } from '@skein/harness';
import { enginePaths } from '@skein/docker-engines';
import { home } from '../../support/skein-command';
import { output } from '../runtimes';

export const libraries = ['glibc', 'musl', 'go'] as const;
/** What the outside name server knows. The hosts have `search corp.test`. */
export const outside = {
  'example.com': '198.51.100.1',
  'www.corp.test': '198.51.100.2',
  'wiki.corp.test': '198.51.100.3',
} as const;

export const nameServer = '192.0.2.254';
const source = (name: string): string => new URL(name, import.meta.url).pathname;
const run = promisify(execFile);

export function lackingCompilers(path: string): string | null {
  const has = (name: string): boolean => path.split(':').some((at) => existsSync(join(at, name)));
  return ['gcc', 'musl-gcc', 'go'].every(has) ? null : 'not installed: gcc, musl-tools, golang-go';
}

/** Linked statically, so that they run in any container. */
export async function buildLookups(folder: string): Promise<void> {
  mkdirSync(folder);
  const env = { ...process.env, GOCACHE: `${folder}-cache`, GOPATH: `${folder}-cache` };
  await Promise.all([
    run('gcc', ['-static', '-o', join(folder, 'glibc'), source('lookup.c')]),
    run('musl-gcc', ['-static', '-o', join(folder, 'musl'), source('lookup.c')]),
    run('go', ['build', '-o', join(folder, 'go'), source('lookup.go')], {
      env: { ...env, CGO_ENABLED: '0' },
    }),
  ]);
}

/** Runs all programs in `folder`. Its output has one line for each library and name. */
export function lookupCommand(folder: string, names: readonly string[]): string[] {
  return [
    'sh',
    '-c',
    `for each in ${libraries.join(' ')}; do "$0/$each" "$@"; done`,
    folder,
    ...names,
  ];
}

function inCluster(
  { stack }: DockerStack,
  script: string,
  ...args: readonly string[]
): Promise<string> {
  return output(
    stack.cluster.control.call('run', { world: true, argv: ['sh', '-ec', script, ...args] }),
  );
}

const withServer = new WeakSet<DockerStack>();

/** Does nothing if it runs already. It ends with the cluster. */
export async function startOutsideServer(
  docker: DockerStack,
  folder: string,
  known: object = outside,
): Promise<void> {
  if (withServer.has(docker)) return;
  withServer.add(docker);
  await inCluster(
    docker,
    '"$@" >"$0" 2>&1 & until [ -s "$0" ]; do sleep 0.05; done; grep listening "$0"',
    ...[
      join(folder, 'name-server.log'),
      process.execPath,
      join(home, 'lab/application/name-server.mjs'),
      nameServer,
    ],
    ...Object.entries(known).map((pair) => pair.join('=')),
  );
}

/** The file is mounted only in the cluster and its engines. */
export async function useOutsideServer(docker: DockerStack, folder: string): Promise<void> {
  const { record } = docker.stack.cluster;
  const file = join(folder, 'resolv.conf');
  writeFileSync(file, `nameserver ${nameServer}\nsearch corp.test\n`);
  await startOutsideServer(docker, folder);
  await inCluster(docker, 'mount --bind "$0" /etc/resolv.conf', file);
  for (const host of hostIds) {
    const { pidFile } = enginePaths(record.dataDir, host);
    await inCluster(
      docker,
      'nsenter -m -t "$(cat "$1")" mount --bind "$0" /etc/resolv.conf',
      file,
      pidFile,
    );
  }
}
