// Three replicas as real processes with real disks and a real NATS server. Tests can kill, pause, disconnect and start them. `stop` removes
// everything.

import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  changeMembersContract,
  clusterStatusContract,
  replicaHashContract,
  replicaStatusContract,
  SkeinError,
  transferLeadershipContract,
  type ClusterStatus,
  type RequestOf,
} from '@skein/contracts';
import { builtProgram, inherited, saveLogs } from '@skein/harness';
import { Messenger } from '@skein/messaging';
import { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { startNatsServer, type NatsServer } from '../support/nats-server';
import { Links } from './links';
import { ReplicaDisk } from './replica-disk';
import { ReplicaProcess, type Ended } from './replica-process';

export const replicaIds = ['r1', 'r2', 'r3'] as const;
export const clusterId = 'test';

type Environment = Readonly<Record<string, string>>;

export interface ClusterOptions {
  /** Environment of every replica, in addition to the defaults. */
  readonly env?: Environment | ((id: string) => Environment);
  /** Replicas that get a separate disk, with its size in MiB. */
  readonly disks?: Readonly<Record<string, number>>;
}

export class ConsensusCluster {
  private readonly processes = new Map<string, ReplicaProcess>();
  private readonly disks = new Map<string, ReplicaDisk>();
  private readonly messengers: Messenger[] = [];
  messenger!: Messenger;

  private constructor(
    private readonly folder: string,
    private readonly nats: NatsServer,
    readonly links: Links,
    private readonly options: ClusterOptions,
  ) {}

  static async start(options: ClusterOptions = {}): Promise<ConsensusCluster> {
    const folder = mkdtempSync(join(tmpdir(), 'skein-consensus-'));
    mkdirSync(join(folder, 'logs'));
    const nats = await startNatsServer();
    const links = await Links.start(folder, nats.port);
    const cluster = new ConsensusCluster(folder, nats, links, options);
    cluster.messenger = await cluster.connect();
    for (const [id, sizeMiB] of Object.entries(options.disks ?? {})) {
      cluster.disks.set(id, await ReplicaDisk.create(join(folder, `disk-${id}`), sizeMiB));
    }
    await Promise.all(replicaIds.map((id) => cluster.startReplica(id)));
    return cluster;
  }

  async stop(): Promise<void> {
    for (const messenger of this.messengers) await messenger.drain();
    await this.killAll();
    await this.links.stop();
    await this.nats.stop();
    saveLogs(this.folder);
    rmSync(this.folder, { recursive: true, force: true });
  }

  get natsUrl(): string {
    return this.nats.url;
  }

  async connect(): Promise<Messenger> {
    const messenger = await Messenger.connect({ servers: [this.nats.url], name: 'test' });
    this.messengers.push(messenger);
    return messenger;
  }

  async client(): Promise<StoreClient> {
    return StoreClient.connect(await this.connect(), { timeoutMs: 10_000 });
  }

  /** Starts a replica and waits until it is ready. */
  async startReplica(id: string, env: Record<string, string> = {}): Promise<void> {
    await (await this.spawnReplica(id, env)).ready();
  }

  /** Runs a replica that must fail to start, and returns its output. */
  async failingReplica(id: string, env: Record<string, string> = {}): Promise<string> {
    const replica = await this.spawnReplica(id, env);
    const limit = setTimeout(() => replica.signal('SIGKILL'), 10_000);
    await replica.ended;
    clearTimeout(limit);
    return replica.output;
  }

  /** Starts a replica without waiting. */
  async spawnReplica(id: string, env: Record<string, string> = {}): Promise<ReplicaProcess> {
    const { env: common } = this.options;
    const replica = new ReplicaProcess({
      wrapper: this.disks.get(id)?.wrapper ?? [],
      program: builtProgram('consensus'),
      env: {
        ...inherited,
        SKEIN_NATS_URL: await this.links.url(id),
        SKEIN_CLUSTER_ID: clusterId,
        SKEIN_REPLICA_ID: id,
        SKEIN_VOTERS: replicaIds.join(','),
        SKEIN_DATA_DIR: this.dataDir(id),
        SKEIN_EXIT_WITH_PARENT: '1',
        SKEIN_CHECK_REPLIES: '1',
        ...(typeof common === 'function' ? common(id) : common),
        ...env,
      },
    });
    this.processes.set(id, replica);
    void replica.ended.then(() =>
      appendFileSync(join(this.folder, 'logs', `${id}.log`), replica.output),
    );
    return replica;
  }

  process(id: string): ReplicaProcess {
    const found = this.processes.get(id);
    if (found === undefined) throw new Error(`replica ${id} was never started`);
    return found;
  }

  isRunning(id: string): boolean {
    return this.processes.get(id)?.isRunning ?? false;
  }

  /** Sends SIGKILL and waits until the process has ended. */
  async kill(id: string): Promise<void> {
    await this.processes.get(id)?.end('SIGKILL');
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.processes.keys()].map((id) => this.kill(id)));
  }

  /** Stops the replica like a service manager: sends SIGTERM and waits until it has ended. */
  terminate(id: string): Promise<Ended> {
    return this.process(id).end('SIGTERM');
  }

  /** Pauses a replica, or lets it continue. */
  signal(id: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.processes.get(id)?.signal(signal);
  }

  /** Kills the NATS server and starts it again on the same port. */
  restartNats(): Promise<void> {
    return this.nats.restart();
  }

  /** The current leader's own status. Repeats the request soon, since a request to a killed leader is lost. */
  leader(): Promise<ClusterStatus> {
    return this.leaderOtherThan(null);
  }

  /** Waits for a current leader other than this one. */
  async leaderOtherThan(id: string | null, limitMs = 10_000): Promise<ClusterStatus> {
    return eventually(async () => {
      const answer = await this.messenger.request(clusterStatusContract, {}, { timeoutMs: 500 });
      return answer.role === 'leader' && answer.replicaId !== id && answer;
    }, limitMs);
  }

  /** Transfers leadership to this replica; resolves when the transfer has succeeded or failed. */
  async transfer(to: string): Promise<void> {
    await this.messenger.request(transferLeadershipContract, { to }).catch(() => undefined);
  }

  /** Repeats the change while the leader answers that it is not possible yet. */
  async changeMembers(change: RequestOf<typeof changeMembersContract>): Promise<void> {
    const waiting = new Set(['learner_behind', 'term_not_opened', 'change_in_progress']);
    await eventually(
      () => this.messenger.request(changeMembersContract, change, { retryUnavailable: true }),
      15_000,
      (thrown) => !waiting.has(SkeinError.from(thrown).code),
    );
  }

  /** Waits until the replica has recovered and has exactly the leader's state. */
  async recovered(id: string): Promise<void> {
    await eventually(async () => (await this.status(id)).isRecovering === false);
    await eventually(async () => this.areEqual([id, (await this.leader()).replicaId]));
  }

  /** Whether these replicas have exactly the same state. */
  async areEqual(ids: readonly string[]): Promise<boolean> {
    const ask = (instance: string) =>
      this.messenger.request(replicaHashContract, {}, { instance, timeoutMs: 1_000 });
    const all = await Promise.all(ids.map(ask));
    return new Set(all.map(({ appliedIndex, hash }) => `${appliedIndex} ${hash}`)).size === 1;
  }

  /** The replica's own status. If the process has ended, throws its last output. */
  async status(instance: string): Promise<ClusterStatus> {
    try {
      return await this.messenger.request(
        replicaStatusContract,
        {},
        { instance, timeoutMs: 2_000 },
      );
    } catch (thrown) {
      if (this.isRunning(instance)) throw thrown;
      const said = this.process(instance).output.slice(-4_000);
      throw new Error(`replica ${instance} has ended\n${said}`, { cause: thrown });
    }
  }

  dataDir(id: string): string {
    const disk = this.disks.get(id);
    return disk === undefined ? join(this.folder, id) : join(disk.mountPoint, 'data');
  }

  disk(id: string): ReplicaDisk {
    const disk = this.disks.get(id);
    if (disk === undefined) throw new Error(`replica ${id} has no disk of its own`);
    return disk;
  }
}
