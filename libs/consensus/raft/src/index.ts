// The Raft core's public names. A driver feeds `step` with ticks, messages and finished disk writes, and carries out the effects.
// `raft` dispatches each input to the rules:
//   election                            pre-vote, campaigns, votes
//   leader, replication, progress       proposals, commit, what each peer is sent and when
//   follower                            matching, truncation, acknowledgement
//   durability                          what is on disk while several writes are in progress
//   membership, configuration-*         changes of members, and which configuration is in force
//   snapshot-sender, snapshot-receiver  peers whose next entry has been compacted
//   recovery, own-recovery              members that lost entries or their vote
//   reads, read-queues, lease           linearizable reads and lease reads
//   transfer, operator                  leadership transfer, and recovery from a lost quorum
export {
  decodeConfiguration,
  decodeRaftMessage,
  encodeConfiguration,
  encodeRaftMessage,
} from './codec';
export { membersOf } from './quorum';
export { createRaft, type Raft } from './raft';
export type * from './effects';
export type * from './facts';
export type * from './inputs';
export type * from './messages';
export type * from './types';
