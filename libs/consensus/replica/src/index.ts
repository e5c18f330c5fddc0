// One replica of the store: Raft, state machine, snapshots and membership. Disk, network and clock are ports;
// `apps/consensus` and the simulation provide them.

export * from './types';
export { ReplicaCore } from './replica-core';
export {
  replicaDefaults,
  type RaftLimits,
  type ReadOptions,
  type ReplicaSettings,
  type ReplicaStart,
} from './settings';
export { epochRandomLimit, nextEpoch } from './epoch';
export { type LeaseTime } from './leader-tasks';
export { originOf, originTimeoutMs, startAfter, type Origin, type OriginsHeard } from './origin';
export { type Confirmation, type ReadLevel } from './read-rounds';
export { maxWaitingCharacters, maxWaitingRequests, orphanTimeoutMs } from './proposals';
export { snapshotDefaults, type SnapshotPolicy } from './snapshots';
export { changeTimeoutMs, type MemberChange, type MembersReply } from './members';
export { standingMs } from './standings';
export { transferTimeoutMs } from './transfers';
