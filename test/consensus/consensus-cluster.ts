// Three replicas as real processes with real disks and a real NATS server. Tests can kill, pause, disconnect and start them. `stop` removes
// everything.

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
import { type Environment, ProcessCluster } from '@skein/harness';
import type { Messenger } from '@skein/messaging';
import { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { Links } from './links';
import { ReplicaDisk } from './replica-disk';

export const replicaIds = ['r1', 'r2', 'r3'] as const;
export const clusterId = 'test';

export interface ClusterOptions {
  /** Environment of every replica, in addition to the defaults. */
  readonly env?: Environment | ((id: string) => Environment);
  /** Replicas that get a separate disk, with its size in MiB. */
  readonly disks?: Readonly<Record<string, number>>;
}

export class ConsensusCluster extends ProcessCluster {
  private readonly disks = new Map<string, ReplicaDisk>();
  messenger!: Messenger;
  links!: Links;

  private constructor(private readonly options: ClusterOptions) {
    super();
  }

  static start(options: ClusterOptions = {}): Promise<ConsensusCluster> {
    return new ConsensusCluster(options).setUp(async (cluster) => {
      await cluster.startNats();
      cluster.links = await Links.start(cluster.folder, Number(new URL(cluster.natsUrl).port));
      cluster.beforeStop(() => cluster.links.stop());
      cluster.messenger = await cluster.connect();
      for (const [id, sizeMiB] of Object.entries(options.disks ?? {})) {
        cluster.disks.set(
          id,
          await ReplicaDisk.create(join(cluster.folder, `disk-${id}`), sizeMiB),
        );
      }
      await Promise.all(replicaIds.map((id) => cluster.startReplica(id)));
    });
  }

  async client(): Promise<StoreClient> {
    return StoreClient.connect(await this.connect(), { timeoutMs: 10_000 });
  }

  /** Starts a replica and waits until it is ready. */
  async startReplica(id: string, env: Environment = {}): Promise<void> {
    const { env: common } = this.options;
    const settings = {
      SKEIN_NATS_URL: await this.links.url(id),
      SKEIN_CLUSTER_ID: clusterId,
      SKEIN_VOTERS: replicaIds.join(','),
      ...(typeof common === 'function' ? common(id) : common),
      ...env,
    };
    await this.service('consensus', id, settings, this.disks.get(id)?.wrapper);
  }

  /** Runs a replica that must end by itself, and returns its output. */
  async failingReplica(id: string, env: Environment = {}): Promise<string> {
    await this.startReplica(id, env).catch(() => undefined);
    await this.ended(id);
    return this.output(id);
  }

  /** Kills all replicas. */
  async killAll(): Promise<void> {
    await Promise.all(this.names.filter((name) => name !== 'nats').map((id) => this.kill(id)));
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
      const said = this.output(instance).slice(-4_000);
      throw new Error(`replica ${instance} has ended\n${said}`, { cause: thrown });
    }
  }

  override dataDir(id: string): string {
    const disk = this.disks.get(id);
    return disk === undefined ? super.dataDir(id) : join(disk.mountPoint, 'data');
  }

  disk(id: string): ReplicaDisk {
    const disk = this.disks.get(id);
    if (disk === undefined) throw new Error(`replica ${id} has no disk of its own`);
    return disk;
  }
}
