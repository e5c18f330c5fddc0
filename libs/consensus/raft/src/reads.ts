// Linearizable reads by read index (Raft §6.4). A leader confirms its leadership with a heartbeat round that starts
// after the read. A follower asks the leader.
import type { ReadIndexInput } from './inputs';
import type { RaftNode } from './node';
import { quorumValue } from './quorum';
import type { PendingRead } from './read-queues';
import { ackedRoundOf, settleRecoveries, startRecoveryRounds } from './recovery';
import type { Heartbeat, ReadIndexRequest, ReadIndexResponse } from './messages';

export function readIndex(node: RaftNode, { context, lease }: ReadIndexInput): void {
  if (node.role === 'leader') {
    if (lease !== undefined && hasLease(node, lease.nowMs)) {
      node.out.read({ context, confirmed: true, index: node.commit });
      return;
    }
    leaderRead(node, { from: null, token: context });
    return;
  }
  if (node.leader === null) {
    node.out.read({ context, confirmed: false, code: 'no_leader', leader: null });
    return;
  }
  node.followerReads.queue(context);
  if (node.followerReads.startBatch()) forwardBatch(node);
}

export function forwardBatch(node: RaftNode): void {
  const { batch } = node.followerReads;
  if (batch === null || node.leader === null) return;
  node.out.send(node.leader, { kind: 'readIndex', from: node.id, term: node.term, batch });
}

export function receiveReadIndex(node: RaftNode, request: ReadIndexRequest): void {
  if (node.role === 'leader') {
    leaderRead(node, { from: request.from, token: request.batch });
    return;
  }
  answerBatch(node, { from: request.from, token: request.batch }, null);
}

export function receiveReadIndexResponse(node: RaftNode, response: ReadIndexResponse): void {
  const contexts = node.followerReads.take(response.batch);
  if (contexts === null) return;
  const { leader } = node;
  for (const context of contexts) {
    if (response.confirmed) node.out.read({ context, confirmed: true, index: response.index });
    else node.out.read({ context, confirmed: false, code: 'leader_changed', leader });
  }
  if (node.followerReads.startBatch()) forwardBatch(node);
}

function leaderRead(node: RaftNode, read: PendingRead): void {
  node.leaderReads.queue(read);
  if (!node.leaderReads.hasRound) startRound(node);
}

/**
 * Whether no other leader can have been elected by `nowMs`. That holds if a quorum answered a round sent less than a
 * lease ago, since its members refuse to vote for longer than that. If the clock went back, there is no lease.
 */
export function hasLease(node: RaftNode, nowMs: number): boolean {
  if (node.role !== 'leader' || !node.lease.isPossible || !hasCommittedInTerm(node)) return false;
  if (node.transferringTo !== null || node.nowMs === null || nowMs < node.nowMs) return false;
  const acked = quorumValue(node.configuration, (id) => {
    if (id === node.id) return Infinity;
    const peer = node.peers.get(id);
    return peer === undefined || peer.recovery !== null ? -Infinity : peer.ackedRoundMs;
  });
  return node.lease.holds(acked, nowMs);
}

/** Until an entry of its own term is committed, a leader may not know the newest commit index: reads wait. */
function hasCommittedInTerm(node: RaftNode): boolean {
  return node.log.termAt(node.commit) === node.term;
}

/**
 * Called when the commit index advances. Starts the reads that waited for the term's first commit. Also checks the open rounds again,
 * because after the removal of a voter they may have their quorum without a further response.
 */
export function releaseReads(node: RaftNode): void {
  if (node.leaderReads.hasRound) confirmReads(node);
  else startRound(node);
}

function startRound(node: RaftNode): void {
  if (!node.leaderReads.hasQueued || !hasCommittedInTerm(node)) return;
  node.leaderReads.startRound(node.commit);
  broadcastHeartbeat(node);
  confirmReads(node);
}

/** Starts a round for the waiting reads, and repeats rounds whose responses were lost. */
export function heartbeatTick(node: RaftNode): void {
  settleRecoveries(node);
  const isOpen = hasCommittedInTerm(node);
  const isRecoveryWaiting = isOpen && startRecoveryRounds(node);
  if (node.leaderReads.hasQueued && isOpen) node.leaderReads.startRound(node.commit);
  else if (isRecoveryWaiting || node.lease.isPossible) node.leaderReads.startEmptyRound();
  if (node.nowMs !== null) node.lease.noteRound(node.leaderReads.round, node.nowMs);
  broadcastHeartbeat(node);
}

function broadcastHeartbeat(node: RaftNode): void {
  const { round } = node.leaderReads;
  let last: Heartbeat | null = null;
  for (const peer of node.peers.values()) {
    // Beyond the matching index the peer's log may differ and must not be committed.
    const commit = Math.min(peer.matchIndex, node.commit);
    if (last === null || last.commit !== commit) {
      last = { kind: 'heartbeat', from: node.id, term: node.term, commit, round };
    }
    const { recovery } = peer;
    const isEnding = recovery !== null && recovery.isEnding;
    node.out.send(peer.id, isEnding ? { ...last, endsRecovery: recovery.token } : last);
  }
}

/** Confirms every round that a quorum has answered. */
export function confirmReads(node: RaftNode): void {
  if (!node.leaderReads.hasRound) return;
  const acked = quorumValue(node.configuration, (id) => ackedRoundOf(node, id));
  for (const { reads, index } of node.leaderReads.takeConfirmed(acked)) {
    for (const read of reads) {
      if (read.from !== null) answerBatch(node, read, index);
      else node.out.read({ context: read.token, confirmed: true, index });
    }
  }
  if (!node.leaderReads.hasRound) startRound(node);
}

function answerBatch(node: RaftNode, read: PendingRead, index: number | null): void {
  if (read.from === null) return;
  node.out.send(read.from, {
    kind: 'readIndexResponse',
    from: node.id,
    term: node.term,
    batch: read.token,
    index: index ?? 0,
    confirmed: index !== null,
  });
}
