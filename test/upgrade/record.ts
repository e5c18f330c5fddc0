// Records the data of a release with its answers, as one small file that every later release must open.

import {
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { earlierRelease, type Release } from '@skein/application';
import { ControlClient } from '@skein/local-cluster';
import { RunningBuild } from '../compatibility/running-build';
import { home } from '../support/skein-command';
import { askAll, type Answers } from './answers';
import { fill, type Tokens } from './fill';
import { SimulatedEngine } from './simulated-engine';

export interface Recorded {
  readonly answers: Answers;
  readonly tokens: Tokens;
  /** The answer to a Docker engine about a container's interface. */
  readonly interface: unknown;
}

const dataFolder = join(import.meta.dirname, 'data');
export const fileOf = (release: string): string => `${release}.tar.br`;
export const backupIn = (folder: string): string => join(folder, 'cluster.skein-backup');

/** Files that each start creates again or does not need. */
const temporary = /^(logs|keys|nats\.conf|run\.json|supervisor\.json)$|-shm$/;
/** Limits that cause a snapshot and a compaction after few writes. */
const smallLimits = {
  SKEIN_SNAPSHOT_ENTRIES: '300',
  SKEIN_TRAILING_ENTRIES: '50',
  SKEIN_HISTORY_REVISIONS: '300',
};
const socketOf = (folder: string, host: string): string => join(folder, `${host}.sock`);

/** The hosts have the Docker plugin, but no engine. */
export const agentSettings = (folder: string) => ({
  SKEIN_PLUGIN_SOCKET: socketOf(folder, '{SKEIN_HOST_ID}'),
  SKEIN_STATE_DIR: '{SKEIN_IDENTITY_DIR}',
});
export const engineOf = (folder: string, host: string) =>
  new SimulatedEngine(socketOf(folder, host));

export async function record(release: Release): Promise<void> {
  const { signal } = new AbortController();
  const build = await earlierRelease('build', release, { home, signal });
  const folder = mkdtempSync(join(tmpdir(), 'skein-record-'));
  const registry = { PRELOAD: join(import.meta.dirname, 'short-timers.cjs') };
  const settings = { consensus: smallLimits, registry, 'host-agent': agentSettings(folder) };
  const running = await RunningBuild.start(build, { settings, hosts: 4 });
  try {
    const control = await ControlClient.connect(join(running.dataDir, 'control.sock'));
    const engine = engineOf(folder, 'h1');
    const tokens = await fill(running, control, engine);
    control.close();
    const recorded: Recorded = {
      answers: await askAll(running),
      tokens,
      interface: await engine.join(),
    };
    const data = join(folder, 'data');
    mkdirSync(data);
    await running.told('cluster', 'backup', backupIn(data));
    await running.skein('down');
    cpSync(running.dataDir, join(data, 'cluster'), {
      recursive: true,
      filter: (path) => !temporary.test(basename(path)) && !lstatSync(path).isSocket(),
    });
    removeHost(join(data, 'cluster', 'layout.json'), 'h4');
    writeFileSync(join(data, 'recorded.json'), JSON.stringify(recorded));
    writeFileSync(join(dataFolder, fileOf(release)), packed(data));
  } finally {
    await running.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

function removeHost(path: string, host: string): void {
  const layout = JSON.parse(readFileSync(path, 'utf8')) as { hosts: { id: string }[] };
  const hosts = layout.hosts.filter(({ id }) => id !== host);
  writeFileSync(path, JSON.stringify({ ...layout, hosts }));
}

/** The managers' logs have the same content. A compression window that spans them stores it only once. */
function packed(folder: string): Buffer {
  const options = ['--sort=name', '--owner=0', '--group=0', '-C', folder, '-c', '.'];
  const tar = execFileSync('tar', options, { maxBuffer: 1 << 30 });
  const params = {
    [constants.BROTLI_PARAM_LARGE_WINDOW]: 1,
    [constants.BROTLI_PARAM_LGWIN]: 27,
    [constants.BROTLI_PARAM_SIZE_HINT]: tar.length,
  };
  return brotliCompressSync(tar, { params });
}

/** Unpacks the cluster's data into `folder`. */
export function unpack(file: string, folder: string): Recorded {
  const params = { [constants.BROTLI_DECODER_PARAM_LARGE_WINDOW]: 1 };
  const tar = brotliDecompressSync(readFileSync(join(dataFolder, file)), { params });
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-C', folder, '-x'], { input: tar });
  return JSON.parse(readFileSync(join(folder, 'recorded.json'), 'utf8')) as Recorded;
}

export const recordedFiles = (): string[] =>
  readdirSync(dataFolder).filter((name) => name.endsWith('.tar.br'));
