// Real members of an etcd cluster on loopback ports. It is imported as `@skein/harness/etcd`, so
// that other tests don't load etcd's protocol.

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { ClusterService } from '@skein/etcd-protocol';
import { EtcdStore, type EtcdStoreOptions } from '@skein/store-etcd';
import { freePort } from '@skein/free-port';
import { type EtcdMember, etcdMemberFlags } from '@skein/local-cluster';
import { defaultHome } from './built-program';
import { type Environment, ProcessCluster } from './process-cluster';

/** Why the tests can't run here, or null. */
export const lacksEtcd = (process.env['PATH'] ?? '')
  .split(delimiter)
  .some((folder) => existsSync(join(folder, 'etcd')))
  ? null
  : 'not installed: apt install etcd-server etcd-client';

export interface EtcdRelease {
  readonly name: string;
  readonly program: string;
  /** Why it can't run here, or null. */
  readonly lacking: string | null;
}

const unpacked = join(defaultHome, '.skein', 'tools', 'etcd-3.5', 'usr', 'bin', 'etcd');

export const newerEtcd: EtcdRelease = {
  name: 'etcd 3.5',
  program: unpacked,
  lacking: existsSync(unpacked) ? null : 'not installed: node tools/setup/provide.mjs etcd-3.5',
};

export const etcdReleases: readonly EtcdRelease[] = [
  { name: "the machine's etcd", program: 'etcd', lacking: lacksEtcd },
  newerEtcd,
];

export interface EtcdClusterOptions {
  /** Default: the one on PATH. */
  readonly program?: string;
  readonly quotaBytes?: number;
  /** For comparisons: it has this timeout and etcd's defaults, and is not tuned for short tests. */
  readonly electionMs?: number;
  /** Default: a temporary one. */
  readonly folder?: string;
}

const quickFlags = [
  '--bcrypt-cost=4',
  '--heartbeat-interval=50',
  '--election-timeout=500',
  '--unsafe-no-fsync',
];

export class EtcdCluster extends ProcessCluster {
  readonly #members: EtcdMember[] = [];

  private constructor(private readonly options: EtcdClusterOptions) {
    super(options.folder);
  }

  static start(size: number, options: EtcdClusterOptions = {}): Promise<EtcdCluster> {
    return new EtcdCluster(options).setUp(async (cluster) => {
      for (let n = 1; n <= size; n += 1) cluster.#members.push(await newMember(n));
      for (const member of cluster.#members) await cluster.#startMember(member, 'new');
      for (const name of cluster.names) await cluster.logged(name, 'serving client traffic');
    });
  }

  get addresses(): string[] {
    return this.#members.map(({ client }) => client);
  }

  /** The first member's. */
  get address(): string {
    return this.addresses[0] ?? '';
  }

  store(options: Partial<EtcdStoreOptions> = {}): EtcdStore {
    const store = new EtcdStore({ members: this.addresses, ...options });
    this.beforeStop(() => store.close());
    return store;
  }

  /** Returns its address. */
  async addLearner(): Promise<string> {
    const learner = await newMember(this.#members.length + 1);
    const request = { peerURLs: [`http://${learner.peer}`], isLearner: true };
    await this.store().connection.call(ClusterService.memberAdd, request, 10_000);
    this.#members.push(learner);
    await this.#startMember(learner, 'existing');
    return learner.client;
  }

  /** Starts a member with an empty data directory. */
  async replace(name: string): Promise<void> {
    await this.kill(name);
    await rm(this.dataDir(name), { recursive: true, force: true });
    await this.restart(name);
  }

  #startMember(member: EtcdMember, state: 'new' | 'existing'): Promise<void> {
    const { program = 'etcd', quotaBytes = 0, electionMs } = this.options;
    const command = [
      program,
      ...etcdMemberFlags(member, this.#members, this.folder),
      `--initial-cluster-state=${state}`,
      `--quota-backend-bytes=${quotaBytes}`,
      '--logger=zap',
      ...(electionMs
        ? [`--election-timeout=${electionMs}`, `--heartbeat-interval=${electionMs / 10}`]
        : quickFlags),
    ];
    const env: Environment = electionMs ? {} : { GOMAXPROCS: '1' };
    return this.launch({ name: member.name, command, env, saysReady: false });
  }
}

async function newMember(number: number): Promise<EtcdMember> {
  const [client, peer] = [await freePort(), await freePort()];
  return { name: `e${number}`, client: `127.0.0.1:${client}`, peer: `127.0.0.1:${peer}` };
}
