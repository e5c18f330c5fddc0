// Status of the consensus group, and changes of its members. Only the leader answers. Requests that every replica
// answers are in replica.ts. Raft's own messages are binary and defined in libs/consensus/raft.

import * as z from 'zod';
import { leaderContract } from './contract';
import { idSchema, revisionSchema, timeSchema } from './names';

export const memberStatusSchema = z.object({
  id: idSchema,
  /** `voter`: leader or follower, in a partial status of an external etcd. */
  role: z.enum([
    'leader',
    'follower',
    'candidate',
    'preCandidate',
    'learner',
    'voter',
    'unreachable',
  ]),
  matchIndex: z.int(),
  /** Entries behind the leader's last one. */
  lag: z.int(),
  healthy: z.boolean(),
  /** It receives the log but does not vote. */
  isLearner: z.boolean().optional(),
  /** 0 to 100. Members with a higher priority campaign earlier; 0 never campaigns by itself. */
  priority: z.int().min(0).max(100).optional(),
  /** Version of its program. */
  version: z.string().optional(),
  /** The highest cluster protocol version that it supports. */
  protocolMax: z.int().optional(),
  /** Recent duration of a log write, until it was durable, in milliseconds. */
  diskLatencyMs: z.number().min(0).optional(),
  snapshotIndex: z.int().optional(),
  /** It is being sent a snapshot at this index. */
  pendingSnapshotIndex: z.int().optional(),
  /** Its log was damaged: it neither votes nor counts until it is complete again. */
  isRecovering: z.boolean().optional(),
  /** Its log is encrypted and it waits for the key. Until then it does not take part. */
  isLocked: z.boolean().optional(),
});
export type MemberStatus = z.output<typeof memberStatusSchema>;

/** Voters and learners. `outgoing` is not empty while one set of voters replaces another. */
export const configurationSchema = z.object({
  voters: z.array(idSchema),
  outgoing: z.array(idSchema),
  learners: z.array(idSchema),
  /** Log index of the entry with this configuration. Compared with `expectedIndex`. */
  index: z.int(),
});
export type ClusterConfiguration = z.output<typeof configurationSchema>;

/**
 * `nospace`: the quota is exceeded; only reads and deletions are accepted. `corrupt`: a replica's state differs from
 * the others'.
 */
export const alarmSchema = z.object({
  alarm: z.enum(['nospace', 'corrupt']),
  /** The replica concerned. Absent: the whole store. */
  replica: idSchema.optional(),
  at: timeSchema.optional(),
});
export type Alarm = z.output<typeof alarmSchema>;

export const clusterStatusSchema = z.object({
  /** Set if the store is an external etcd. Members and indexes are then those of etcd. */
  store: z.literal('etcd').optional(),
  /** Set if etcd shows its status only to root. A leader then has the id `unknown`, indexes are 0, and sizes are absent. */
  isPartial: z.boolean().optional(),
  clusterId: idSchema,
  /** The name that `skein init` has given the cluster. The gateway adds it. Absent in a cluster that was set up by hand. */
  clusterName: z.string().optional(),
  replicaId: idSchema,
  leaderId: idSchema.nullable(),
  term: z.int(),
  role: memberStatusSchema.shape.role,
  lastIndex: z.int(),
  commitIndex: z.int(),
  appliedIndex: z.int(),
  revision: revisionSchema,
  members: z.array(memberStatusSchema),
  configuration: configurationSchema.optional(),
  /** Increases with each recovery or restore. Replicas ignore messages of another epoch. */
  epoch: z.int().min(0).optional(),
  /** Version of this replica's program. */
  version: z.string().optional(),
  /** The protocol version that all members have agreed on. */
  protocolVersion: z.int().optional(),
  compactRevision: revisionSchema.optional(),
  keys: z.int().optional(),
  /** Logical size of the store, and its limit. 0: no limit. */
  bytes: z.int().optional(),
  quotaBytes: z.int().optional(),
  logBytes: z.int().optional(),
  snapshotBytes: z.int().optional(),
  snapshotIndex: z.int().optional(),
  /** The first index that is still in the log. */
  firstIndex: z.int().optional(),
  diskLatencyMs: z.number().min(0).optional(),
  alarms: z.array(alarmSchema).optional(),
  stateHash: z.string().optional(),
  isRecovering: z.boolean().optional(),
  isInstalling: z.boolean().optional(),
  /** True while the log is encrypted and waits for its key. */
  isLocked: z.boolean().optional(),
  isEncrypted: z.boolean().optional(),
  /** Where clients of etcd reach this replica. Absent: the etcd API is off. */
  etcdUrl: z.string().optional(),
  /** Set if the log was damaged at the last start. */
  repair: z
    .object({ reason: z.string(), lostFrom: z.int(), keptEntries: z.int(), setAside: z.string() })
    .optional(),
});
export type ClusterStatus = z.output<typeof clusterStatusSchema>;

export const replicaAnswerSchema = z.object({
  id: idSchema,
  isVoter: z.boolean(),
  /** Absent: it does not answer. */
  status: clusterStatusSchema
    .pick({ role: true, term: true, lastIndex: true, commitIndex: true })
    .optional(),
});
export type ReplicaAnswer = z.output<typeof replicaAnswerSchema>;

/** The leader's view of the whole cluster. */
export const clusterStatusContract = leaderContract('cluster-status', {
  description: 'Returns the status of the cluster, as reported by its leader.',
  request: z.strictObject({}),
  reply: clusterStatusSchema,
  idempotent: true,
});

export const transferLeadershipContract = leaderContract('transfer-leadership', {
  description: 'Transfers leadership to the given member, or to the most up-to-date one.',
  request: z.strictObject({ to: idSchema.optional() }),
  reply: z.object({ from: idSchema, to: idSchema, term: z.int() }),
  idempotent: false,
});

/**
 * One change at a time. `add` adds a learner, or with `learner: false` a voter. `promote` makes a learner a voter once
 * it is nearly up to date (`learner_behind` until then). `demote` makes a voter a learner. `remove` removes a member
 * of either kind. If the requested state already exists, the answer is a success without a change.
 */
export const changeMembersContract = leaderContract('change-members', {
  description: 'Adds, promotes, demotes or removes a member.',
  request: z.strictObject({
    id: idSchema,
    action: z.enum(['add', 'promote', 'demote', 'remove']),
    /** For `add`. Default: true. */
    learner: z.boolean().optional(),
    /** Refused with `configuration_changed` if the configuration has another index. */
    expectedIndex: z.int().min(0).optional(),
  }),
  reply: z.object({ configuration: configurationSchema, index: z.int() }),
  idempotent: true,
  timeoutMs: 10_000,
});
