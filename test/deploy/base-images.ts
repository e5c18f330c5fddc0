// Replaces the base images of the deployment's files by images with this machine's programs, since none can be pulled.

import { chmodSync, existsSync, mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addProgram, makeRootFolder, type DockerClient } from '@skein/docker-engines';
import { findProgram } from '@skein/local-cluster';
import { home } from '../support/skein-command';

const tools = ['ip', 'bridge', 'nft', 'ping', 'nsenter', 'unshare', 'mount', 'umount'];

async function importImage(
  engine: DockerClient,
  programs: readonly string[],
  names: readonly string[],
  addMore?: (folder: string) => void,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-base-'));
  try {
    for (const program of programs) addProgram(folder, program);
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
  const natsServer = findProgram('nats-server', home, process.env['PATH'] ?? '');
  await importImage(engine, [natsServer], ['nats:2.15.1-alpine']);
}
