// Runs a benchmark in private process, mount and network namespaces, in which the clusters listen on loopback. The namespaces end
// with this process.

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/contracts';
import { findProgram, unshareFlags } from '@skein/local-cluster';
import { interruptible, type BenchRun } from './bench-run';
import type { BenchReport, StoreTask } from './bench-store';
import type { HostsReport, HostsTask } from './hosts/bench-hosts';
import type { WorldSettings } from './world-settings';

export type BenchSettings = WorldSettings & (StoreTask | HostsTask);
type Report = BenchReport | HostsReport;

export type WorldMessage =
  | { readonly type: 'progress'; readonly text: string }
  | { readonly type: 'report'; readonly report: Report }
  | { readonly type: 'failed'; readonly error: unknown };

/** The hidden command of the CLI that runs in the namespaces. */
const worldCommand = 'bench-world';

export function runInWorld(options: BenchRun & StoreTask): Promise<BenchReport>;
export function runInWorld(options: BenchRun & HostsTask): Promise<HostsReport>;
export async function runInWorld(options: BenchRun & (StoreTask | HostsTask)): Promise<Report> {
  const { home, path, progress, ...task } = options;
  const folder = join(home, '.skein', 'bench');
  sweep(folder);
  const dataDir = join(folder, String(process.pid));
  mkdirSync(dataDir, { recursive: true });
  const natsServer = findProgram('nats-server', home, path);
  const settings: BenchSettings = { ...task, home, dataDir, natsServer };
  const child = start(settings, options);
  const end = (): void => void child.kill('SIGKILL');
  return interruptible((signal) => {
    signal.addEventListener('abort', end);
    return reportOf(child, progress).finally(() => {
      end();
      rmSync(dataDir, { recursive: true, force: true, maxRetries: 20 });
      signal.throwIfAborted();
    });
  });
}

function start(settings: BenchSettings, { home, path, profileDir }: BenchRun): ChildProcess {
  const profile =
    profileDir === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${join(profileDir, 'client')}`];
  const flags = unshareFlags(process.getuid?.() !== 0);
  const cli = join(home, 'dist', 'cli.js');
  const node = [process.execPath, '--no-warnings', ...profile, cli];
  const inside = [...node, worldCommand, findProgram('ip', home, path), JSON.stringify(settings)];
  return spawn(findProgram('unshare', home, path), [...flags, ...inside], {
    cwd: home,
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
}

function reportOf(child: ChildProcess, progress: (text: string) => void): Promise<Report> {
  return new Promise((resolve, reject) => {
    let report: Report | undefined;
    child.on('message', (message: WorldMessage) => {
      if (message.type === 'progress') progress(message.text);
      if (message.type === 'report') report = message.report;
      if (message.type === 'failed') reject(SkeinError.fromBody(message.error));
    });
    child.once('error', reject);
    // `close` comes after all processes in the namespaces have ended.
    child.once('close', (code, signal) => {
      if (report !== undefined) resolve(report);
      else
        reject(
          new SkeinError('internal', `The bench ended early (${signal ?? `exit code ${code}`})`),
        );
    });
  });
}

/** Deletes folders of benchmarks that have ended. */
function sweep(folder: string): void {
  if (!existsSync(folder)) return;
  for (const name of readdirSync(folder)) {
    if (!existsSync(join('/proc', name))) {
      rmSync(join(folder, name), { recursive: true, force: true });
    }
  }
}
