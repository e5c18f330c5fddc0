// The state of the managers: leader, progress of each log, and elections. Pure: computed from answers, missing answers and events, each
// with its time.

import type { ClusterStatus, MemberStatus, ReplicaAnswer } from '@skein/contracts';

export type RaftRole = MemberStatus['role'] | 'unknown';

type Reported = 'id' | 'matchIndex' | 'healthy' | 'diskLatencyMs' | 'snapshotIndex' | 'version';

type OwnStatus = NonNullable<ReplicaAnswer['status']>;

export interface Manager extends Pick<MemberStatus, Reported> {
  readonly role: RaftRole;
  /** The highest term that was reported for it. */
  readonly term: number;
  readonly isVoter: boolean;
  readonly isRecovering: boolean;
  /** Its own latest status. Undefined: not requested yet. Null: no answer. */
  readonly own: OwnStatus | null | undefined;
}

export interface Election {
  readonly term: number;
  readonly leaderId: string;
  readonly at: number;
  /** For how long there was no leader before it. Undefined if the page did not observe that. */
  readonly withoutLeaderMs: number | undefined;
  /** The leader was elected before the page was opened. */
  readonly isFirstSeen: boolean;
}

/** The state at one time, for the charts. */
export interface Sample {
  readonly at: number;
  readonly commitIndex: number | null;
  readonly diskLatencyMs: Readonly<Record<string, number>>;
}

export interface Raft {
  readonly clusterId: string | undefined;
  readonly leaderId: string | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly revision: number;
  /** Set if an external etcd keeps the state. The managers are then its members. */
  readonly store?: 'etcd' | undefined;
  /** Size of the store. */
  readonly bytes?: number | undefined;
  /** 0: no limit. Undefined: not known. */
  readonly quotaBytes?: number | undefined;
  readonly managers: readonly Manager[];
  readonly alarms: readonly string[];
  /** Since when there is no leader. */
  readonly leaderlessSince: number | null;
  /** Latest first. */
  readonly elections: readonly Election[];
  /** Oldest first. */
  readonly samples: readonly Sample[];
  readonly seenAt: number;
}

export const emptyRaft: Raft = {
  clusterId: undefined,
  leaderId: null,
  term: 0,
  commitIndex: 0,
  lastIndex: 0,
  revision: 0,
  managers: [],
  alarms: [],
  leaderlessSince: null,
  elections: [],
  samples: [],
  seenAt: 0,
};

const maxSamples = 180;
const maxElections = 50;

export type RaftObservation = { readonly at: number } & (
  | { readonly kind: 'cluster'; readonly status: ClusterStatus }
  | { readonly kind: 'noLeader' }
  // The status is null if the replica does not answer.
  | { readonly kind: 'replica'; readonly id: string; readonly status: OwnStatus | null }
  | { readonly kind: 'leaderChanged'; readonly term: number; readonly leaderId: string | null }
);

export function afterObservation(raft: Raft, observation: RaftObservation): Raft {
  switch (observation.kind) {
    case 'cluster':
      return afterCluster(raft, observation.status, observation.at);
    case 'noLeader':
      return { ...leaderless(raft, observation.at), samples: sampled(raft, observation.at, null) };
    case 'replica':
      return afterReplica(raft, observation.id, observation.status, observation.at);
    case 'leaderChanged':
      if (observation.term < raft.term) return raft;
      if (observation.leaderId !== null)
        return elected(raft, observation.leaderId, observation.term, observation.at);
      return observation.term > raft.term || raft.leaderId !== null
        ? leaderless(raft, observation.at)
        : raft;
  }
}

function afterCluster(before: Raft, status: ClusterStatus, at: number): Raft {
  // The cluster has moved to another store, whose terms start again.
  const isOther = before.clusterId !== undefined && before.clusterId !== status.clusterId;
  const raft = isOther ? emptyRaft : before;
  // The answer is older than the latest election.
  if (status.term < raft.term || status.leaderId === null) return raft;
  const { configuration } = status;
  const former = new Map(raft.managers.map((manager) => [manager.id, manager]));
  const managers = status.members.map((member): Manager => {
    const own = former.get(member.id)?.own;
    return {
      id: member.id,
      role: member.role,
      term: Math.max(status.term, own?.term ?? 0),
      matchIndex: member.matchIndex,
      healthy: member.healthy,
      isVoter:
        configuration === undefined
          ? member.isLearner !== true
          : configuration.voters.includes(member.id),
      isRecovering: member.isRecovering ?? false,
      diskLatencyMs: member.diskLatencyMs,
      snapshotIndex: member.snapshotIndex,
      version: member.version,
      own,
    };
  });
  const next = elected(raft, status.leaderId, status.term, at);
  return {
    ...next,
    clusterId: status.clusterId,
    ...(status.store === undefined ? {} : { store: status.store }),
    commitIndex: status.commitIndex,
    lastIndex: status.lastIndex,
    revision: status.revision,
    bytes: status.bytes,
    quotaBytes: status.quotaBytes,
    managers,
    alarms: (status.alarms ?? []).map(({ alarm, replica }) =>
      replica === undefined ? alarm : `${alarm} on ${replica}`,
    ),
    samples: sampled({ ...raft, managers }, at, status.commitIndex),
    seenAt: at,
  };
}

function afterReplica(raft: Raft, id: string, status: OwnStatus | null, at: number): Raft {
  const managers = raft.managers.map((manager): Manager => {
    if (manager.id !== id) return manager;
    if (status === null) return { ...manager, own: null, role: 'unreachable', healthy: false };
    const { role, term, lastIndex, commitIndex } = status;
    const own = { role, term, lastIndex, commitIndex };
    return { ...manager, own, role, term: Math.max(manager.term, term), matchIndex: lastIndex };
  });
  // What one member counts as committed is committed.
  const commitIndex = Math.max(raft.commitIndex, status?.commitIndex ?? 0);
  const next = { ...raft, managers, commitIndex };
  if (status?.role === 'leader' && status.term >= raft.term)
    return elected(next, id, status.term, at);
  if (status === null && id === raft.leaderId) return leaderless(next, at);
  return next;
}

function elected(raft: Raft, leaderId: string, term: number, at: number): Raft {
  const managers = raft.managers.map((manager): Manager =>
    manager.id === leaderId ? { ...manager, role: 'leader', term } : deposed(manager),
  );
  const next = { ...raft, managers, leaderId, term, leaderlessSince: null };
  if (raft.elections.some((each) => each.term === term)) return next;
  const { leaderlessSince } = raft;
  const withoutLeaderMs = leaderlessSince === null ? undefined : at - leaderlessSince;
  const isFirstSeen = raft.elections.length === 0;
  const election = { term, leaderId, at, withoutLeaderMs, isFirstSeen };
  return { ...next, elections: [election, ...raft.elections].slice(0, maxElections) };
}

const deposed = (manager: Manager): Manager =>
  manager.role === 'leader' ? { ...manager, role: 'unknown' } : manager;

function leaderless(raft: Raft, at: number): Raft {
  const managers = raft.managers.map(deposed);
  return { ...raft, managers, leaderId: null, leaderlessSince: raft.leaderlessSince ?? at };
}

function sampled(raft: Raft, at: number, commitIndex: number | null): Sample[] {
  const diskLatencyMs: Record<string, number> = {};
  for (const { id, diskLatencyMs: ms } of commitIndex === null ? [] : raft.managers)
    if (ms !== undefined) diskLatencyMs[id] = ms;
  return [...raft.samples, { at, commitIndex, diskLatencyMs }].slice(-maxSamples);
}

export interface QuorumMargin {
  readonly voters: number;
  readonly healthy: number;
  readonly needed: number;
  /** How many more voters may be lost; below 0: the quorum is lost. */
  readonly spare: number;
}

export function quorumMargin({ managers }: Pick<Raft, 'managers'>): QuorumMargin {
  const voters = managers.filter(({ isVoter }) => isVoter);
  const healthy = voters.filter((each) => each.healthy && !each.isRecovering).length;
  const needed = Math.floor(voters.length / 2) + 1;
  return { voters: voters.length, healthy, needed, spare: healthy - needed };
}

/** Committed entries per second from one sample to the next. Null if one of them has no commit index. */
export function commitRates(samples: readonly Sample[]): (number | null)[] {
  return samples.map((sample, index) => {
    const before = samples[index - 1];
    if (before === undefined || before.commitIndex === null || sample.commitIndex === null)
      return null;
    const seconds = (sample.at - before.at) / 1_000;
    return seconds <= 0 ? null : Math.max(0, sample.commitIndex - before.commitIndex) / seconds;
  });
}
