// Three Skein managers and their nats-server, with the commands and settings of a local cluster.

import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { clusterStatusContract, replicaStatusContract } from '@skein/contracts';
import {
  createLayout,
  credentialsFile,
  etcdAddressOf,
  type LocalLayout,
  processList,
  type ProcessSpec,
  type ServiceProcess,
  writeNatsFiles,
} from '@skein/local-cluster';
import { Messenger, readCredentials } from '@skein/messaging';
import { StoreClient } from '@skein/store-client';
import { waitFor } from './bench-run';
import type { Peer, PeerClient } from './peer';
import { loopbackProcess } from './processes';

export interface SkeinPeerOptions {
  /** The clone's root. The managers run from its `dist` folder. */
  readonly home: string;
  /** `build`: the managers of another clone, which run beside those of this one. */
  readonly name?: 'skein' | 'build';
  readonly dataDir: string;
  readonly natsServer: string;
  /** The managers also answer the etcd API, which takes some memory. */
  readonly etcdApi?: boolean | undefined;
  /** Folder for CPU profiles of the managers; no profiles if absent. */
  readonly profileDir?: string | undefined;
}

const natsPorts = { skein: 4222, build: 4223 } as const;
/** The first manager's. */
const etcdPort = 2379;

export class SkeinPeer implements Peer {
  readonly name: 'skein' | 'build';
  readonly members = ['m1', 'm2', 'm3'];
  private readonly layout: LocalLayout;
  private readonly processes = new Map<string, ServiceProcess>();
  private messenger!: Messenger;
  private store!: StoreClient;
  private started: Promise<void> | undefined;
  private stopped: Promise<void> | undefined;

  constructor(private readonly options: SkeinPeerOptions) {
    this.name = options.name ?? 'skein';
    const layout = createLayout({ managers: this.members.length, hosts: 0 });
    this.layout = {
      ...layout,
      natsUrl: `nats://127.0.0.1:${natsPorts[this.name]}`,
      ...(options.etcdApi === true ? { etcdPort } : {}),
    };
  }

  /** Starts the managers once, whoever asks for it. */
  start(): Promise<void> {
    return (this.started ??= this.startAll());
  }

  stop(): Promise<void> {
    return (this.stopped ??= this.stopAll());
  }

  /** Where a manager answers the etcd API. */
  etcdAddress(member: string): string {
    const { host, port } = etcdAddressOf(this.layout, member);
    return `${host}:${port}`;
  }

  private async startAll(): Promise<void> {
    const { home, dataDir, natsServer } = this.options;
    for (const folder of ['logs', ...this.members]) {
      mkdirSync(join(dataDir, folder), { recursive: true });
    }
    await writeNatsFiles(this.layout, dataDir, natsPorts[this.name]);
    const specs = processList({ layout: this.layout, home, dataDir, natsServer, httpFd: 0 });
    for (const spec of specs) {
      const isManager = spec.name.startsWith('consensus-');
      if (!isManager && spec.name !== 'nats') continue;
      const process = loopbackProcess(isManager ? this.profiled(spec) : spec, dataDir);
      this.processes.set(spec.name.replace('consensus-', ''), process);
    }
    this.processes.get('nats')?.start();
    this.messenger = await this.connect();
    this.store = StoreClient.connect(this.messenger);
    await this.revive(this.members);
    await this.whole();
  }

  private async stopAll(): Promise<void> {
    this.store?.close();
    await this.messenger?.drain();
    await Promise.all(this.managers(this.members).map((process) => process.stop()));
    await this.processes.get('nats')?.stop();
    rmSync(this.options.dataDir, { recursive: true, force: true });
  }

  async leader(): Promise<string> {
    const status = await this.messenger.request(clusterStatusContract, {});
    return status.replicaId;
  }

  async kill(member: string): Promise<void> {
    await this.processes.get(member)?.kill();
  }

  async revive(members: readonly string[]): Promise<void> {
    for (const process of this.managers(members)) process.start();
    await Promise.all(this.managers(members).map((process) => process.ready()));
  }

  whole(): Promise<void> {
    return waitFor('the managers to form a cluster', () => this.demandWhole());
  }

  private async demandWhole(): Promise<void> {
    const timeoutMs = 1_000;
    const leading = await this.messenger.request(clusterStatusContract, {}, { timeoutMs });
    const behind = leading.members.find(({ healthy }) => !healthy);
    if (behind !== undefined) throw new Error(`${behind.id} does not follow the leader`);
    for (const instance of this.members) {
      const own = await this.messenger.request(replicaStatusContract, {}, { instance, timeoutMs });
      if (own.appliedIndex < leading.commitIndex) throw new Error(`${instance} is behind`);
    }
  }

  async client({ batching = true }: { batching?: boolean } = {}): Promise<PeerClient> {
    const messenger = await this.connect();
    const store = StoreClient.connect(messenger, { timeoutMs: 30_000, batching });
    return {
      put: async (key, value) => void (await store.put({ key, value })),
      get: async (key) => (await store.get(key))?.value,
      putAll: async (keys, value) => {
        await store.txn({ success: keys.map((key) => ({ type: 'put', key, value })) });
      },
      watch: async (prefix, onValues) => {
        const watch = store.watch({
          prefix,
          onEvents: (revisions) =>
            onValues(revisions.flatMap(({ events }) => events.map(({ kv }) => kv.value))),
        });
        await watch.opened;
        return () => watch.close();
      },
      close: async () => {
        store.close();
        await messenger.drain();
      },
    };
  }

  async attempt(timeoutMs: number, read = false): Promise<void> {
    if (read) await this.store.get('bench/attempt', { timeoutMs });
    else await this.store.put({ key: 'bench/attempt', value: 'x' }, { timeoutMs });
  }

  private managers(members: readonly string[]): ServiceProcess[] {
    return members.flatMap((member) => this.processes.get(member) ?? []);
  }

  pids(): (number | null)[] {
    return [...this.processes.values()].map(({ pid }) => pid);
  }

  private connect(): Promise<Messenger> {
    const file = credentialsFile(this.options.dataDir, 'people');
    const credentials = readCredentials(file);
    return Messenger.connect({ servers: [this.layout.natsUrl], name: 'bench', credentials });
  }

  private profiled(spec: ProcessSpec): ProcessSpec {
    const { profileDir } = this.options;
    if (profileDir === undefined) return spec;
    const [node, ...rest] = spec.command;
    const flags = ['--cpu-prof', `--cpu-prof-dir=${join(profileDir, spec.name)}`];
    return { ...spec, command: [node ?? '', ...flags, ...rest] };
  }
}
