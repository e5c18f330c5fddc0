// One replica of the store: Raft, state machine, snapshots and membership. Disk, network and clock are ports;
// `apps/consensus` and the simulation provide them.

export * from './types';
export { ReplicaCore } from './replica-core';
export { replicaDefaults, type RaftLimits, type ReplicaSettings } from './settings';
export { epochRandomLimit, nextEpoch } from './epoch';
export { originOf, startAfter, type Origin } from './origin';
export { type MemberChange, type MembersReply } from './members';
