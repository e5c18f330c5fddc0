// Real members of an etcd cluster for a test, on loopback ports. Tests can kill and start them. `stop` removes everything.

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { ClusterService } from '@skein/etcd-protocol';
import { EtcdStore, type EtcdStoreOptions } from '@skein/store-etcd';
import { freePort } from '@skein/free-port';
import { home } from './skein-command';

interface Member {
  readonly name: string;
  readonly client: string;
  readonly peer: string;
  child?: ChildProcess;
}

/** Why the tests can't run here, or null. */
export const lacksEtcd = (process.env['PATH'] ?? '')
  .split(delimiter)
  .some((folder) => existsSync(join(folder, 'etcd')))
  ? null
  : 'etcd is not installed';

export interface EtcdRelease {
  readonly name: string;
  readonly program: string;
  /** Why it can't run here, or null. */
  readonly lacking: string | null;
}

const unpacked = join(home, '.skein', 'tools', 'etcd-3.5', 'usr', 'bin', 'etcd');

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
}

export class EtcdCluster {
  readonly #stores: EtcdStore[] = [];

  private constructor(
    private readonly folder: string,
    private readonly members: Member[],
    private readonly options: EtcdClusterOptions,
  ) {}

  static async start(size: number, options: EtcdClusterOptions = {}): Promise<EtcdCluster> {
    const folder = await mkdtemp(join(tmpdir(), 'skein-etcd-'));
    const members: Member[] = [];
    for (let n = 1; n <= size; n += 1) members.push(await newMember(n));
    const cluster = new EtcdCluster(folder, members, options);
    for (const { name } of members) cluster.launch(name);
    await cluster.ready();
    return cluster;
  }

  get addresses(): string[] {
    return this.members.map(({ client }) => client);
  }

  get names(): string[] {
    return this.members.map(({ name }) => name);
  }

  store(options: Partial<EtcdStoreOptions> = {}): EtcdStore {
    const store = new EtcdStore({ members: this.addresses, ...options });
    this.#stores.push(store);
    return store;
  }

  /** Returns its address. */
  async addLearner(): Promise<string> {
    const learner = await newMember(this.members.length + 1);
    const request = { peerURLs: [`http://${learner.peer}`], isLearner: true };
    await this.store().connection.call(ClusterService.memberAdd, request, 10_000);
    this.members.push(learner);
    this.launch(learner.name, 'existing');
    return learner.client;
  }

  launch(name: string, state: 'new' | 'existing' = 'new'): void {
    const { program = 'etcd', quotaBytes = 0 } = this.options;
    const member = this.member(name);
    const urls = this.members.map((each) => `${each.name}=http://${each.peer}`).join(',');
    member.child = spawn(
      program,
      [
        ['--name', name],
        ['--data-dir', join(this.folder, name)],
        ['--listen-client-urls', `http://${member.client}`],
        ['--advertise-client-urls', `http://${member.client}`],
        ['--listen-peer-urls', `http://${member.peer}`],
        ['--initial-advertise-peer-urls', `http://${member.peer}`],
        ['--initial-cluster', urls],
        ['--initial-cluster-state', state],
        ['--quota-backend-bytes', String(quotaBytes)],
        ['--bcrypt-cost', '4'],
        ['--heartbeat-interval', '50'],
        ['--election-timeout', '500'],
        // The disk is not what these tests are about.
        ['--unsafe-no-fsync'],
      ].flat(),
      { stdio: 'ignore', env: { PATH: process.env['PATH'], GOMAXPROCS: '1' } },
    );
  }

  async kill(name: string): Promise<void> {
    const { child } = this.member(name);
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }

  /** Starts a member with an empty data directory. */
  async replace(name: string): Promise<void> {
    await this.kill(name);
    await rm(join(this.folder, name), { recursive: true, force: true });
    this.launch(name);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#stores.map((store) => store.close()));
    await Promise.all(this.names.map((name) => this.kill(name)));
    await rm(this.folder, { recursive: true, force: true });
  }

  private async ready(): Promise<void> {
    await this.store().range({ key: 'ready' }, { timeoutMs: 20_000 });
  }

  private member(name: string): Member {
    const found = this.members.find((each) => each.name === name);
    if (found === undefined) throw new Error(`no member ${name}`);
    return found;
  }
}

async function newMember(number: number): Promise<Member> {
  const [client, peer] = [await freePort(), await freePort()];
  return { name: `e${number}`, client: `127.0.0.1:${client}`, peer: `127.0.0.1:${peer}` };
}
