// The entry point of the Raft core: `step` takes an input, checks its term and passes it to the file with its rules
// (see index.ts). The core is synchronous and deterministic. It uses no sockets, files or clocks, and does not
// interpret commands.
import { assert } from './assert';
import {
  answerVote,
  leaderUnreachable,
  ownVoteIsDurable,
  receiveVote,
  repeatVoteRequest,
  startCampaign,
  startPreVote,
} from './election';
import { answerOldLeader, receiveAppend, receiveHeartbeat } from './follower';
import { advanceCommit, checkQuorum, propose, receiveAppendResponse } from './leader';
import { proposeConfiguration, settleConfiguration } from './membership';
import { RaftNode } from './node';
import { forceConfiguration } from './operator';
import {
  confirmReads,
  forwardBatch,
  heartbeatTick,
  readIndex,
  receiveReadIndex,
  receiveReadIndexResponse,
} from './reads';
import { hearRecovery, noticeLostPast, type PeerAnswer } from './recovery';
import { peerUnreachable, wakePeer } from './replication';
import {
  receiveInstallSnapshot,
  snapshotInstalled,
  snapshotRejected,
  snapshotStored,
} from './snapshot-receiver';
import { receiveSnapshotResponse, sendChunk } from './snapshot-sender';
import { statusOf } from './status';
import { handOver, transferLeadership } from './transfer';
import type { RaftEffects } from './effects';
import type { RaftStatus } from './facts';
import type { RaftInput, SnapshotInput } from './inputs';
import type { HeartbeatResponse, RaftMessage, TimeoutNow, VoteRequest } from './messages';
import type { Progress } from './progress';
import type { NodeId, RaftConfig, RestoredState, SnapshotHeader } from './types';

export interface Raft {
  /**
   * Does not throw on messages from peers, whatever they contain. Throws if the driver breaks the protocol or an
   * invariant fails.
   */
  step(input: RaftInput): RaftEffects;
  status(): RaftStatus;
  /**
   * The header for a snapshot of the state machine at `index`. Null if the log has compacted `index` or has not yet
   * returned it in `apply`.
   */
  snapshotHeader(index: number): SnapshotHeader | null;
}

/**
 * Creates a replica from its stored state. A new replica has term 0, no vote, no entries and the initial
 * configuration.
 */
export function createRaft(config: RaftConfig, restored: RestoredState): Raft {
  const node = new RaftNode(config, restored);
  return {
    step: (input) => {
      dispatch(node, input);
      return node.finish();
    },
    status: () => statusOf(node),
    snapshotHeader: (index) => node.snapshotHeader(index),
  };
}

function dispatch(node: RaftNode, input: RaftInput): void {
  switch (input.kind) {
    case 'tick':
      return tick(node, input);
    case 'receive':
      node.readClock(input.nowMs);
      receive(node, input.message);
      // A leader's lease counts from its message. From the next tick it would end after the successor has asked for votes.
      return node.readClock(input.nowMs);
    case 'propose':
      return propose(node, input.proposals);
    case 'readIndex':
      return readIndex(node, input);
    case 'appended':
      return appended(node, input.id, input.lastIndex, input.lastTerm);
    case 'applied':
      return applied(node, input.index);
    case 'diskStalled':
      return diskStalled(node);
    case 'compact':
      return node.compactTo(input.index);
    case 'unreachable':
      return unreachable(node, input.peer);
    case 'transferLeadership':
      node.out.transfer = transferLeadership(node, input.to);
      return;
    case 'proposeConfiguration':
      return proposeConfiguration(node, input.id, input.change);
    case 'forceConfiguration':
      return forceConfiguration(node, input.id, input.configuration);
    default:
      return dispatchSnapshot(node, input);
  }
}

function dispatchSnapshot(node: RaftNode, input: SnapshotInput): void {
  switch (input.kind) {
    case 'snapshotChunk':
      return sendChunk(node, input);
    case 'snapshotUnavailable':
      // The peer's next heartbeat response triggers another attempt.
      return;
    case 'snapshotStored':
      return snapshotStored(node, input);
    case 'snapshotInstalled':
      return snapshotInstalled(node, input);
    case 'snapshotRejected':
      return snapshotRejected(node, input);
  }
}

/** `patience` multiplies the time after which a follower gives up on a silent leader, and a leader on its quorum. */
function tick(
  node: RaftNode,
  { nowMs, patience = 1, isPassive }: Extract<RaftInput, { kind: 'tick' }>,
): void {
  node.tick(nowMs);
  const isHeartbeatDue = node.heartbeatElapsed >= node.config.heartbeatTicks;
  if (isHeartbeatDue) node.heartbeatElapsed = 0;
  if (node.role === 'leader') {
    // No write is accepted during a transfer, so that gets no more time.
    const factor = node.transferringTo === null ? patience : 1;
    if (node.electionElapsed >= node.config.electionTicks * factor) leaderTimeout(node);
    if (isHeartbeatDue && node.role === 'leader') heartbeatTick(node);
    return;
  }
  const timeout =
    node.successionTimeout ?? node.electionTimeout * (node.leader === null ? 1 : patience);
  if (node.electionElapsed >= timeout && !node.isLeaderAlive) {
    if (node.canCampaign && node.config.priority > 0 && !isPassive) startPreVote(node);
    else node.becomeFollower(node.term, null);
    return;
  }
  if (!isHeartbeatDue) return;
  // Repeat the request: it or its response may be lost.
  if (node.role === 'follower') forwardBatch(node);
  else repeatVoteRequest(node);
}

function unreachable(node: RaftNode, peer: NodeId): void {
  if (node.role === 'leader') peerUnreachable(node, peer);
  else if (peer === node.leader) leaderUnreachable(node);
}

function leaderTimeout(node: RaftNode): void {
  node.electionElapsed = 0;
  if (node.transferringTo !== null) {
    node.out.trace({ kind: 'transferAborted', to: node.transferringTo });
    node.transferringTo = null;
    settleConfiguration(node);
  }
  if (node.role === 'leader') checkQuorum(node);
}

function appended(node: RaftNode, id: number, lastIndex: number, lastTerm: number): void {
  if (!node.durability.complete(id, lastIndex, lastTerm)) {
    node.out.trace({ kind: 'completionDropped', id });
    return;
  }
  node.isDiskStalled = false;
  if (node.role === 'candidate' && node.ownVoteWrite !== null && id >= node.ownVoteWrite) {
    ownVoteIsDurable(node);
  }
  if (node.role === 'leader') advanceCommit(node);
}

function applied(node: RaftNode, index: number): void {
  assert(index <= node.applying, `applied ${index} was never passed to the state machine`);
  if (index > node.applied) node.applied = index;
}

function diskStalled(node: RaftNode): void {
  if (!node.durability.hasPending || node.isDiskStalled) return;
  node.isDiskStalled = true;
  node.out.trace({ kind: 'diskStalled' });
  if (node.role === 'leader') handOver(node, 'disk_stalled');
  else if (node.role !== 'follower') node.becomeFollower(node.term, null, 'disk_stalled');
}

function receive(node: RaftNode, message: RaftMessage): void {
  noticeLostPast(node, message);
  if (message.term > node.term && !acceptHigherTerm(node, message)) return;
  if (message.term < node.term) {
    receiveOld(node, message);
    return;
  }
  receiveCurrent(node, message);
}

/** A higher term ends the current one. Returns false if the message must be ignored. */
function acceptHigherTerm(node: RaftNode, message: RaftMessage): boolean {
  switch (message.kind) {
    case 'preVote':
    case 'vote':
      if (!message.transfer && node.isLeaderAlive) {
        node.drop(message, 'leader_lives');
        return false;
      }
      if (message.kind === 'vote') node.becomeFollower(message.term, null, 'higher_term');
      return true;
    case 'preVoteResponse':
      // A granted pre-vote repeats the requested term, which no member has entered yet.
      if (!message.granted) node.becomeFollower(message.term, null, 'higher_term');
      return true;
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      node.becomeFollower(message.term, message.from, 'higher_term');
      return true;
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'readIndex':
    case 'readIndexResponse':
    case 'timeoutNow':
    case 'installSnapshotResponse':
      node.becomeFollower(message.term, null, 'higher_term');
      return true;
  }
}

function receiveOld(node: RaftNode, message: RaftMessage): void {
  switch (message.kind) {
    case 'preVote':
    case 'vote':
      refuseOldVote(node, message);
      return;
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      answerOldLeader(node, message.from);
      return;
    default:
      node.drop(message, 'old_term');
  }
}

function refuseOldVote(node: RaftNode, request: VoteRequest): void {
  const isPreVote = request.kind === 'preVote';
  const { from: candidate, term } = request;
  node.out.trace({
    kind: 'voteAnswered',
    candidate,
    term,
    isPreVote,
    granted: false,
    reason: 'old_term',
  });
  node.out.sendAfterWrite(candidate, {
    kind: isPreVote ? 'preVoteResponse' : 'voteResponse',
    from: node.id,
    term: node.term,
    granted: false,
  });
}

/** Handles a message of the current term, or a pre-vote for the next one. */
function receiveCurrent(node: RaftNode, message: RaftMessage): void {
  switch (message.kind) {
    case 'preVote':
    case 'vote':
      return answerVote(node, message);
    case 'preVoteResponse':
    case 'voteResponse':
      return receiveVote(node, message);
    case 'append':
      if (followSender(node, message)) receiveAppend(node, message);
      return;
    case 'heartbeat':
      if (followSender(node, message)) receiveHeartbeat(node, message);
      return;
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'installSnapshotResponse':
      return receiveFromPeer(node, message);
    case 'readIndex':
      return receiveReadIndex(node, message);
    case 'readIndexResponse':
      return receiveReadIndexResponse(node, message);
    case 'timeoutNow':
      return receiveTimeoutNow(node, message);
    case 'installSnapshot':
      if (followSender(node, message)) receiveInstallSnapshot(node, message);
      return;
  }
}

/** The sender is the leader of the current term: stop campaigning and restart the election timer. */
function followSender(node: RaftNode, message: RaftMessage): boolean {
  if (node.role === 'leader') {
    node.drop(message, 'second_leader');
    return false;
  }
  if (node.role !== 'follower') node.becomeFollower(node.term, message.from, 'leader_found');
  else if (node.leader !== message.from) node.becomeFollower(node.term, message.from);
  node.heardLeader();
  return true;
}

function receiveFromPeer(node: RaftNode, message: PeerAnswer): void {
  if (node.role !== 'leader') return;
  const peer = node.peers.get(message.from);
  if (peer === undefined) {
    node.drop(message, 'unknown_peer');
    return;
  }
  const wasRecovering = peer.recovery !== null;
  if (!hearRecovery(node, peer, message)) return;
  peer.isActive = true;
  peer.heardAt = node.ticks;
  if (message.kind === 'appendResponse') receiveAppendResponse(node, peer, message);
  else if (message.kind === 'heartbeatResponse') receiveRound(node, peer, message);
  else receiveSnapshotResponse(node, peer, message);
  // The entries that the peer has acknowledged during its recovery count only from now on.
  if (wasRecovering && peer.recovery === null) advanceCommit(node);
}

function receiveRound(node: RaftNode, peer: Progress, { round }: HeartbeatResponse): void {
  // Ignore responses to rounds that this leader never started.
  if (round <= node.leaderReads.round && round > peer.ackedRound) {
    peer.ackedRound = round;
    peer.ackedRoundMs = node.lease.sentAt(round);
  }
  wakePeer(node, peer);
  confirmReads(node);
}

function receiveTimeoutNow(node: RaftNode, message: TimeoutNow): void {
  if (node.role === 'follower' && node.canCampaign) startCampaign(node, true);
  else node.drop(message, 'unsupported');
}
