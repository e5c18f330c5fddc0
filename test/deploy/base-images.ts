// Replaces the base images of the deployment's files by images with this machine's programs, since none can be pulled.

import {
  chmodSync,
  cpSync,
  existsSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
} from 'node:fs';
import { machine, tmpdir } from 'node:os';
import { join } from 'node:path';
import { addProgram, makeRootFolder, type DockerClient } from '@skein/docker-engines';
import { home } from '../support/skein-command';

const tools = ['ip', 'bridge', 'nft', 'ping', 'nsenter', 'unshare', 'mount', 'umount'];

/** The packages that set-up unpacks if the machine lacks them. */
const unpackedPackages = ['nats-server', 'nftables', 'iputils-ping', 'iproute2'].map((name) =>
  join(home, '.skein/tools', name),
);

/**
 * On the machine, a script starts an unpacked program with its own libraries. In an image, the
 * program itself and those libraries must be where their packages would install them.
 */
function addTool(folder: string, name: string): void {
  const unpacked = unpackedPackages.find((top) => existsSync(join(top, name)));
  if (unpacked === undefined) return addProgram(folder, name);
  for (const libraries of ['lib', 'usr/lib'].map((lib) => `${lib}/${machine()}-linux-gnu`)) {
    const source = join(unpacked, libraries);
    if (existsSync(source))
      cpSync(source, join(folder, libraries), { recursive: true, verbatimSymlinks: true });
  }
  const places = ['usr/bin', 'bin', 'usr/sbin', 'sbin'].map((bin) => join(unpacked, bin, name));
  addProgram(folder, places.find(existsSync) ?? join(unpacked, name));
}

async function importImage(
  engine: DockerClient,
  programs: readonly string[],
  names: readonly string[],
  addMore?: (folder: string) => void,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-base-'));
  try {
    for (const program of programs) addTool(folder, program);
    addMore?.(folder);
    makeRootFolder(folder);
    chmodSync(join(folder, 'tmp'), 0o1777);
    const [first = '', ...others] = names;
    await engine.importFolder(folder, first);
    for (const name of others) await engine.run('tag', first, name);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Adds the package's Node if it is unpacked, as in CI. It finds its libraries beside itself. */
function addNode(folder: string): void {
  const unpacked = join(home, '.skein/tools/node-26');
  if (!existsSync(unpacked)) return addProgram(folder, process.execPath);
  addProgram(folder, join(unpacked, 'bin/node'));
  renameSync(join(folder, realpathSync(unpacked), 'lib'), join(folder, 'bin/lib'));
}

/** Uses the machine's `sh`, because that of busybox would run its own `ip` and `mount`. */
export async function importBaseImages(engine: DockerClient): Promise<void> {
  const node = ['node:26-bookworm', 'node:26-bookworm-slim'];
  await importImage(engine, ['sh', ...tools], node, addNode);
  await importImage(engine, ['nats-server'], ['nats:2.15.1-alpine']);
}
