// Builds the status that a replica reports about itself and, if it is the leader, about the other members.

import type { ClusterConfiguration, ClusterStatus, MemberStatus } from '@skein/contracts';
import { buildInfo } from '@skein/machine';
import type { PeerStatus, RaftStatus } from '@skein/raft';
import type { MemberReport } from '@skein/replica';
import type { ConsensusConfiguration } from './consensus.config';
import type { RaftReplica } from './raft-replica';

export function statusOf(replica: RaftReplica, config: ConsensusConfiguration): ClusterStatus {
  const { clusterId, replicaId } = config;
  if (replica.isLocked) return lockedStatus(clusterId, replicaId);
  const { core, store, repair, size } = replica;
  const raft = unlessFenced(core.status(), replica.fencedBy > 0);
  const state = store.status;
  return {
    clusterId,
    replicaId,
    leaderId: raft.leader,
    term: raft.term,
    role: raft.role === 'follower' && isLearner(raft, replicaId) ? 'learner' : raft.role,
    lastIndex: raft.lastIndex,
    commitIndex: raft.commitIndex,
    appliedIndex: state.appliedIndex,
    revision: state.revision,
    members: membersOf(replica, raft),
    configuration: configurationOf(raft),
    epoch: replica.epoch,
    version: buildInfo.version,
    protocolVersion: state.protocolVersion,
    compactRevision: state.compactRevision,
    keys: state.keys,
    bytes: state.bytes,
    quotaBytes: state.quotaBytes,
    ...(size === undefined ? {} : { logBytes: size.logBytes, snapshotBytes: size.snapshotBytes }),
    snapshotIndex: core.snapshotIndex,
    firstIndex: raft.firstIndex,
    diskLatencyMs: replica.diskLatencyMs,
    alarms: state.alarms.map((alarm) => ({ ...alarm })),
    stateHash: state.stateHash,
    isRecovering: raft.isRecovering,
    isInstalling: raft.isInstalling,
    isLocked: false,
    isEncrypted: config.encryption !== 'off',
    ...(repair === null ? {} : { repair: { ...repair } }),
  };
}

/** A replica that a later epoch has replaced is neither leader nor follower of any, whatever its last role was. */
function unlessFenced(raft: RaftStatus, isFenced: boolean): RaftStatus {
  return isFenced ? { ...raft, role: 'follower', leader: null, peers: [] } : raft;
}

export function configurationOf({
  configuration: { incoming, outgoing, learners },
  configurationIndex: index,
}: Pick<RaftStatus, 'configuration' | 'configurationIndex'>): ClusterConfiguration {
  return { voters: [...incoming], outgoing: [...outgoing], learners: [...learners], index };
}

function lockedStatus(clusterId: string, replicaId: string): ClusterStatus {
  return {
    clusterId,
    replicaId,
    leaderId: null,
    term: 0,
    role: 'follower',
    lastIndex: 0,
    commitIndex: 0,
    appliedIndex: 0,
    revision: 0,
    members: [],
    version: buildInfo.version,
    isLocked: true,
    isEncrypted: true,
  };
}

function membersOf({ core }: RaftReplica, raft: RaftStatus): MemberStatus[] {
  const { id, role, lastIndex, durableIndex, peers } = raft;
  const self: MemberStatus = {
    id,
    role: role === 'follower' && isLearner(raft, id) ? 'learner' : role,
    matchIndex: durableIndex,
    lag: lastIndex - durableIndex,
    healthy: !raft.isDiskStalled && !core.isRemoved,
    isLearner: isLearner(raft, id),
    isRecovering: raft.isRecovering,
    ...reportedFields(core.reportOf(id)),
  };
  const others = peers.map((peer) => peerStatus(peer, raft, core.reportOf(peer.id)));
  return [self, ...others].sort((one, other) => (one.id < other.id ? -1 : 1));
}

function peerStatus(
  peer: PeerStatus,
  raft: RaftStatus,
  report: MemberReport | undefined,
): MemberStatus {
  const { id, isActive, matchIndex, pendingSnapshotIndex, isRecovering = false } = peer;
  const learns = isLearner(raft, id);
  return {
    id,
    role: isActive ? (learns ? 'learner' : 'follower') : 'unreachable',
    matchIndex,
    lag: raft.lastIndex - matchIndex,
    healthy: isActive && !isRecovering,
    isLearner: learns,
    isRecovering,
    ...(pendingSnapshotIndex === undefined ? {} : { pendingSnapshotIndex }),
    ...reportedFields(report),
  };
}

function reportedFields(report: MemberReport | undefined): Partial<MemberStatus> {
  if (report === undefined) return {};
  const { priority, version, protocolMax, diskLatencyMs, snapshotIndex } = report;
  return { priority, version, protocolMax, diskLatencyMs, snapshotIndex };
}

function isLearner({ configuration }: RaftStatus, id: string): boolean {
  return configuration.learners.includes(id);
}
