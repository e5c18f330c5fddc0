// Three Skein managers and their nats-server, with the commands and settings of a local cluster.

import { clusterStatusContract, replicaStatusContract } from '@skein/contracts';
import { etcdAddressOf, managerProcess } from '@skein/local-cluster';
import { type Messenger } from '@skein/messaging';
import { StoreClient } from '@skein/store-client';
import { waitFor } from './bench-run';
import { ControlPlane } from './control-plane';
import type { Sample } from './figure';
import type { Load, Peer } from './peer';
import { runLoad } from './store-loads';
import type { WorldSettings } from './world-settings';

export interface SkeinPeerOptions extends WorldSettings {
  /** `build`: the managers of another clone, which run beside those of this one. */
  readonly name?: 'skein' | 'build';
  /** The managers also answer the etcd API, which takes some memory. */
  readonly etcdApi?: boolean | undefined;
  readonly electionMs: number;
}

const natsPorts = { skein: 4222, build: 4223 } as const;
/** The first manager's. */
const etcdPort = 2379;
const tickMs = 25;

export class SkeinPeer implements Peer {
  readonly name: 'skein' | 'build';
  readonly members = ['m1', 'm2', 'm3'];
  private readonly plane: ControlPlane;
  private messenger!: Messenger;
  private store!: StoreClient;
  private started: Promise<void> | undefined;

  constructor(private readonly options: SkeinPeerOptions) {
    this.name = options.name ?? 'skein';
    const apiPort = options.etcdApi === true ? etcdPort : undefined;
    this.plane = new ControlPlane(options, natsPorts[this.name], apiPort);
  }

  /** Starts the managers once, whoever asks for it. */
  start(): Promise<void> {
    return (this.started ??= this.startAll());
  }

  stop(): Promise<void> {
    return this.plane.stop();
  }

  /** Where a manager answers the etcd API. */
  etcdAddress(member: string): string {
    const { host, port } = etcdAddressOf(this.plane.layout, member);
    return `${host}:${port}`;
  }

  private async startAll(): Promise<void> {
    const names = ['nats', ...this.members.map(managerProcess)];
    const timing = { SKEIN_ELECTION_TICKS: String(this.options.electionMs / tickMs) };
    await this.plane.launchAll((specs) =>
      specs
        .filter(({ name }) => names.includes(name))
        .map((spec) => ({ ...spec, env: { ...spec.env, ...timing } })),
    );
    this.messenger = await this.plane.connectAs('people');
    this.store = StoreClient.connect(this.messenger);
    this.plane.beforeStop(() => this.store.close());
    await this.whole();
  }

  async leader(): Promise<string> {
    const status = await this.messenger.request(clusterStatusContract, {});
    return status.replicaId;
  }

  async kill(member: string): Promise<void> {
    await this.plane.kill(managerProcess(member));
  }

  async revive(members: readonly string[]): Promise<void> {
    await Promise.all(members.map((member) => this.plane.restart(managerProcess(member))));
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

  async run(load: Load): Promise<Sample> {
    const messenger = await this.plane.connectAs('people');
    const batching = !('isUnbatched' in load && load.isUnbatched);
    const store = StoreClient.connect(messenger, { timeoutMs: 30_000, batching });
    try {
      return await runLoad(store, load);
    } finally {
      store.close();
      await messenger.drain();
    }
  }

  async attempt(timeoutMs: number, read = false): Promise<void> {
    if (read) await this.store.get('bench/attempt', { timeoutMs });
    else await this.store.put({ key: 'bench/attempt', value: 'x' }, { timeoutMs });
  }

  pids(): number[] {
    return this.plane.pids;
  }
}
