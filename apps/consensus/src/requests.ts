// Requests that a replica answers about itself, and as leader about the cluster. Requests about keys, leases and watches are in
// libs/consensus/store-server.

import {
  backupContract,
  changeMembersContract,
  clusterStatusContract,
  recoverContract,
  replicaHashContract,
  replicaRangeContract,
  replicaStatusContract,
  rotateKeyContract,
  transferLeadershipContract,
  unlockContract,
} from '@skein/contracts';
import type { Messenger, ServeOptions, Serving } from '@skein/messaging';
import { answerOf, readAt } from '@skein/store-server';
import type { Backups } from './backups';
import type { ConsensusConfiguration } from './consensus.config';
import type { EtcdEndpoint } from './etcd-endpoint';
import type { Recovery } from './recovery';
import type { RaftReplica } from './raft-replica';
import { configurationOf, statusOf } from './replica-status';

export interface ReplicaParts {
  readonly messenger: Pick<Messenger, 'serve'>;
  readonly replica: RaftReplica;
  readonly config: ConsensusConfiguration;
  readonly backups: Backups;
  readonly recovery: Recovery;
  readonly etcd: EtcdEndpoint;
}

/** Served by every replica, on subjects with its id. */
export function serveReplica(parts: ReplicaParts): Serving[] {
  const { messenger, replica, config, backups, recovery, etcd } = parts;
  const { replicaId } = config;
  const own: ServeOptions = { instance: replicaId };
  return [
    messenger.serve(
      replicaStatusContract,
      () => ({
        ...statusOf(replica, config),
        ...(etcd.url === undefined ? {} : { etcdUrl: etcd.url }),
      }),
      own,
    ),
    messenger.serve(replicaRangeContract, (request) => readAt(replica.core, request), own),
    messenger.serve(
      replicaHashContract,
      () => {
        const { status, hashPoints } = replica.store;
        const { appliedIndex, revision, stateHash: hash } = status;
        return { replicaId, appliedIndex, revision, hash, points: [...hashPoints] };
      },
      own,
    ),
    messenger.serve(backupContract, (request) => backups.piece(request), own),
    messenger.serve(recoverContract, (request) => recovery.recover(request), own),
    messenger.serve(
      unlockContract,
      async ({ key }) => ({ replicaId, wasLocked: await replica.unlock(key) }),
      own,
    ),
    messenger.serve(
      rotateKeyContract,
      async (request) => {
        await replica.rotateKey(request.kind === 'data' ? null : request.newKey);
        return { replicaId, kind: request.kind };
      },
      own,
    ),
  ];
}

/** Served by the leader only. */
export function serveCluster(
  messenger: Pick<Messenger, 'serve'>,
  { replica, config }: Pick<ReplicaParts, 'replica' | 'config'>,
  options: ServeOptions,
): Serving[] {
  const { core } = replica;
  return [
    messenger.serve(clusterStatusContract, () => statusOf(replica, config), options),
    messenger.serve(
      transferLeadershipContract,
      ({ to }) => answerOf((answer) => core.transfer(to ?? null, answer)),
      options,
    ),
    messenger.serve(
      changeMembersContract,
      async (request) => {
        const reply = await answerOf<Parameters<typeof configurationOf>[0]>((answer) =>
          core.changeMembers(withoutUndefined(request), answer),
        );
        const configuration = configurationOf(reply);
        return { configuration, index: configuration.index };
      },
      options,
    ),
  ];
}

type Defined<T> = { [K in keyof T]: Exclude<T[K], undefined> };

function withoutUndefined<T extends object>(request: T): Defined<T> {
  return Object.fromEntries(
    Object.entries(request).filter(([, value]) => value !== undefined),
  ) as Defined<T>;
}
