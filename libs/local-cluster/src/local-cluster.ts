// A Skein cluster on one machine: three managers, the services, and hosts as network namespaces. Everything runs in
// private process, mount and network namespaces, so when the first process (the supervisor) exits, the kernel ends
// all others.

import type { ChildProcess } from 'node:child_process';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';
import { commandName, replaceFile, stateFolder } from '@skein/machine';
import { thawContainers } from './cgroups';
import { isDemoDir, updateClientFile } from './client-file';
import { ControlClient } from './control-client';
import { hostsUp } from './hosts-up';
import { launch, type Launched, type LaunchOptions } from './launch';
import {
  createLayout,
  enginesFolder,
  maxHosts,
  readLayout,
  rebootLayout,
  type Engines,
  type LayoutSize,
  type LocalLayout,
} from './layout';
import { bindSocket, type ListeningSocket } from './listening-socket';
import { ensurePrivateFolder, makePrivate } from './private-files';
import * as records from './run-record';
import { cgroupParentOf } from './service-list';

export interface StartOptions
  extends LayoutSize, LaunchOptions, Pick<LocalLayout, 'tracing' | 'store' | 'storeSettings'> {
  /** Tests give the hosts container engines. */
  readonly engines?: (layout: LocalLayout, dataDir: string, options: StartOptions) => Engines;
  /** The usual port if absent, or a free one if another program uses that. */
  readonly httpPort?: number | undefined;
  readonly natsPort?: number | undefined;
  /** Answer the etcd API: `true` for the usual port or a free one. */
  readonly etcdPort?: number | true | undefined;
}

/** On 127.0.0.1. */
export const usualPorts = { http: 8_480, nats: 4_222, etcd: 2_379 };

const stopTimeoutMs = 20_000;

export class LocalCluster {
  private constructor(
    readonly record: records.RunRecord,
    readonly token: string,
    readonly control: ControlClient,
    private readonly home: string,
    private readonly child: ChildProcess | null,
    private readonly isEphemeral: boolean,
    /** Ids of the hosts, whether their agents run or not. */
    readonly hosts: readonly string[],
  ) {}

  get url(): string {
    return this.record.url;
  }

  /** If the start of a temporary cluster fails, only the logs named in the error are kept. */
  static async start(options: StartOptions): Promise<LocalCluster> {
    if (options.single === true && (options.hosts !== 1 || options.managers !== 1)) {
      const message = '--single supports only one manager and one host';
      throw new SkeinError('invalid_request', message, { field: 'single' });
    }
    if (options.hosts < 1 || options.hosts > maxHosts) {
      const message = `hosts: expected 1 to ${maxHosts}`;
      throw new SkeinError('invalid_request', message, { field: 'hosts' });
    }
    const dataDir = join(records.runsDir(options.home), options.name);
    refuseSecond(options, dataDir);
    const { layout, launched } = await launchOnSockets(dataDir, options).catch((error: unknown) => {
      const told = withKeptLogs(error, dataDir, options);
      if (options.ephemeral) rmSync(dataDir, { recursive: true, force: true });
      updateClientFile(options.home);
      throw told;
    });
    const { record, child } = launched;
    updateClientFile(options.home);
    const control = await ControlClient.connect(join(dataDir, 'control.sock'));
    const { home, ephemeral, signal } = options;
    const token = layout.adminToken;
    const hosts = layout.hosts.map(({ id }) => id);
    const cluster = new LocalCluster(record, token, control, home, child, ephemeral, hosts);
    options.progress('waiting for the hosts');
    await hostsUp(record.url, token, hosts.length, signal).catch(async (error: unknown) => {
      const told = withKeptLogs(error, dataDir, options);
      await cluster.stop();
      throw told;
    });
    return cluster;
  }

  /** The running cluster of this name, or null. */
  static async find(home: string, name: string): Promise<LocalCluster | null> {
    const dataDir = join(records.runsDir(home), name);
    const record = records.readRecord(dataDir);
    if (record === null || !records.isAlive(record.supervisor)) return null;
    const layout = readLayout(dataDir);
    const control = await ControlClient.connect(join(dataDir, 'control.sock'));
    const hosts = layout?.hosts.map(({ id }) => id) ?? [];
    return new LocalCluster(record, layout?.adminToken ?? '', control, home, null, false, hosts);
  }

  /** Keeps the cluster running after this process exits. */
  detach(): void {
    this.control.close();
    // Until the supervisor has received this, it stops when its starter exits.
    this.child?.send({ type: 'adopted' }, () => this.child?.disconnect());
    this.child?.unref();
  }

  /** Stops the cluster, by force if that takes too long. Deletes the data of a temporary one. */
  async stop(): Promise<void> {
    await this.control.call('shutdown', {}).catch(() => undefined);
    this.control.close();
    await endRun(this.record);
    records.removeRecord(this.record.dataDir);
    if (this.isEphemeral) rmSync(this.record.dataDir, { recursive: true, force: true });
    updateClientFile(this.home);
  }
}

/**
 * Only one cluster of a name can run. Only one permanent cluster can run at all, because commands act on it without
 * naming it.
 */
function refuseSecond({ home, attached }: StartOptions, dataDir: string): void {
  const stays = !attached && !isDemoDir(dataDir);
  const running = records.listRuns(home).flatMap(({ dataDir: dir, record }) => {
    const inTheWay = dir === dataDir || (stays && !isDemoDir(dir));
    return inTheWay && record !== null && records.isAlive(record.supervisor) ? [record] : [];
  });
  const [record] = running;
  if (record === undefined) return;
  const down = `${commandName(home)} down`;
  const message = `A local cluster is already running on ${record.url}; stop it with ${down}`;
  const hint = `Run \`${down}\` first.`;
  throw new SkeinError('unavailable', message, {
    facts: { url: record.url, pid: record.supervisor.pid, hint },
  });
}

/** Bind the ports first: if two clusters start at once, one fails here before it has changed anything. */
async function launchOnSockets(
  dataDir: string,
  options: StartOptions,
): Promise<{ layout: LocalLayout; launched: Launched }> {
  const { httpPort, natsPort, etcdPort } = options;
  const bound: ListeningSocket[] = [];
  const bind = async (port: number | undefined, usual: number): Promise<ListeningSocket> => {
    const socket = await bindSocket(port, usual);
    bound.push(socket);
    return socket;
  };
  try {
    const http = await bind(httpPort, usualPorts.http);
    const nats = await bind(natsPort, usualPorts.nats);
    const given = etcdPort === true ? undefined : etcdPort;
    const etcd = etcdPort === undefined ? undefined : await bind(given, usualPorts.etcd);
    const layout = prepareDataDir(dataDir, options, etcd?.port);
    return { layout, launched: await launch(dataDir, layout, { http, nats, etcd }, options) };
  } finally {
    for (const socket of bound) socket.close();
  }
}

const keptLogs = (home: string): string => join(stateFolder(home), 'last-failure');

/**
 * Copies the logs of a cluster to a place where they survive its data, and returns it. Replaces the logs of the
 * previous failure.
 */
export function keepLogs(home: string, dataDir: string): string {
  const kept = keptLogs(home);
  const logs = join(dataDir, 'logs');
  if (!existsSync(logs)) return kept;
  rmSync(kept, { recursive: true, force: true });
  ensurePrivateFolder(kept);
  // eslint-disable-next-line skein/one-file-writer -- a copy of logs
  cpSync(logs, kept, { recursive: true });
  makePrivate(kept);
  return kept;
}

/** Replaces paths in an error that point into the deleted data folder by those of the saved logs. */
function withKeptLogs(error: unknown, dataDir: string, { home, ephemeral }: StartOptions): unknown {
  const logs = join(dataDir, 'logs');
  if (!ephemeral || !(error instanceof SkeinError) || !existsSync(logs)) return error;
  const kept = keepLogs(home, dataDir);
  const pointed = error.message.replaceAll(logs, kept);
  const message = pointed.includes(kept) ? pointed : `${pointed}; logs are in ${kept}`;
  const { log: _gone, ...facts } = error.facts;
  return new SkeinError(error.code, message, { cause: error, facts });
}

function prepareDataDir(
  dataDir: string,
  options: StartOptions,
  etcdPort: number | undefined,
): LocalLayout {
  records.ensureRunsDir(options.home);
  makePrivate(dataDir, [enginesFolder]);
  ensurePrivateFolder(join(dataDir, 'logs'));
  rmSync(join(dataDir, 'control.sock'), { force: true });
  const earlier = readLayout(dataDir);
  const { tracing, store, storeSettings } = options;
  const kept = earlier === null ? createLayout(options) : rebootLayout(earlier);
  const chosen = kept.isStoreFixed === true ? {} : { store, storeSettings };
  const engines = options.engines?.(kept, dataDir, options);
  const layout: LocalLayout = { ...kept, engines, tracing, etcdPort, ...chosen };
  replaceFile(join(dataDir, 'layout.json'), JSON.stringify(layout));
  return layout;
}

/** The store to which a cluster was moved. It keeps that, whatever it is started with. */
export function fixedStore(home: string, name: string): Pick<LocalLayout, 'store'> | undefined {
  const layout = readLayout(join(records.runsDir(home), name));
  return layout?.isStoreFixed === true ? layout : undefined;
}

async function endRun(record: records.RunRecord, timeoutMs = stopTimeoutMs): Promise<void> {
  // A supervisor that was killed has not done this, and cannot exit before.
  const layout = readLayout(record.dataDir);
  if (layout?.engines !== undefined) thawContainers(cgroupParentOf(layout));
  const deadline = Date.now() + timeoutMs;
  while (records.isAlive(record.supervisor) && Date.now() < deadline) await delay(20);
  if (records.isAlive(record.supervisor)) process.kill(record.supervisor.pid, 'SIGKILL');
  // `unshare` exits by itself after the last process in its namespaces.
  const outerDeadline = Date.now() + 5_000;
  while (records.isAlive(record.outer) && Date.now() < outerDeadline) await delay(10);
  if (records.isAlive(record.outer)) process.kill(record.outer.pid, 'SIGKILL');
  while (records.isAlive(record.supervisor) || records.isAlive(record.outer)) await delay(20);
}

export interface SweepResult {
  readonly ended: string[];
  readonly removed: string[];
}

/** Stops all clusters of this clone and cleans up after crashed ones: records, sockets and the data of demos. */
export async function sweep(home: string): Promise<SweepResult> {
  const result: SweepResult = { ended: [], removed: [] };
  for (const { dataDir, record } of records.listRuns(home)) {
    if (record !== null && records.isAlive(record.supervisor)) {
      const control = await ControlClient.connect(join(dataDir, 'control.sock')).catch(() => null);
      await control?.call('shutdown', {}).catch(() => undefined);
      control?.close();
      // A supervisor that doesn't listen yet or any more can't shut down cleanly.
      await endRun(record, control === null ? 0 : stopTimeoutMs);
      result.ended.push(record.name);
    }
    records.removeRecord(dataDir);
    rmSync(join(dataDir, 'control.sock'), { force: true });
    if (isDemoDir(dataDir) && !startingUp(dataDir)) {
      rmSync(dataDir, { recursive: true, force: true });
      result.removed.push(dataDir);
    }
  }
  updateClientFile(home);
  return result;
}

/**
 * The name of a demo's folder ends with the process that runs it. While that process lives, the cluster may be
 * starting.
 */
function startingUp(dataDir: string): boolean {
  const pid = Number(dataDir.split('-').at(-1));
  return Number.isInteger(pid) && records.startTicksOf(pid) !== null;
}
