// The leader: opens its term, appends proposals, counts acknowledgements and commits (Raft §5.3, §5.4.2, thesis
// §10.2.1).
import type { RefusalCode } from './effects';
import type { Proposal } from './inputs';
import { settleConfiguration } from './membership';
import type { RaftNode } from './node';
import type { Progress } from './progress';
import { quorumValue, quorumVote } from './quorum';
import { entryBytes } from './memory-log';
import { releaseReads } from './reads';
import { appendOwn, broadcastAppend, fillWindow, sendAppend, tracePeer } from './replication';
import { restartSnapshot } from './snapshot-sender';
import { orderCampaign } from './transfer';
import type { AppendResponse } from './messages';
import type { NodeId } from './types';

const noBytes = new Uint8Array(0);

export function becomeLeader(node: RaftNode): void {
  const { votes } = node;
  node.leaveRole(node.term, node.id);
  node.role = 'leader';
  node.leader = node.id;
  node.electionElapsed = 0;
  node.heartbeatElapsed = 0;
  node.out.trace({ kind: 'roleChanged', role: 'leader', term: node.term, leader: node.id });
  node.syncPeers(false);
  for (const peer of node.peers.values()) if (votes.has(peer.id)) peer.heardAt = node.ticks;
  for (let i = node.commit + 1; i <= node.log.lastIndex; i += 1) {
    node.uncommittedBytes += entryBytes(node.log.entryAt(i));
  }
  // An entry of the current term, with which all earlier entries can be committed (Raft §8).
  appendOwn(node, 'noop', noBytes);
  broadcastAppend(node);
}

export function propose(node: RaftNode, proposals: readonly Proposal[]): void {
  let count = 0;
  for (const { id, data } of proposals) {
    const code = refusalOf(node, data.length);
    if (code !== null) {
      node.out.proposal({ id, accepted: false, code, leader: node.leader });
      continue;
    }
    const { index, term } = appendOwn(node, 'command', data);
    node.out.proposal({ id, accepted: true, index, term });
    count += 1;
  }
  if (count > 0) broadcastAppend(node);
}

function refusalOf(node: RaftNode, bytes: number): RefusalCode | null {
  if (node.role !== 'leader') return 'not_leader';
  if (node.transferringTo !== null) return 'transferring';
  if (bytes > node.config.maxEntryBytes) return 'too_large';
  const isOver = node.uncommittedBytes + bytes > node.config.maxUncommittedBytes;
  return isOver && node.uncommittedBytes > 0 ? 'overloaded' : null;
}

/**
 * Called after a write on this disk or a peer's acknowledgement. Commits what a quorum has, and sends the new commit
 * index.
 */
export function advanceCommit(node: RaftNode): void {
  const index = quorumValue(node.configuration, (id) => matchOf(node, id));
  if (index <= node.commit || index === Infinity) return;
  // Only entries of the current term are committed by counting; they commit all earlier ones (Raft §5.4.2).
  if (node.log.termAt(index) !== node.term) return;
  node.commitTo(index);
  releaseReads(node);
  for (const peer of node.peers.values()) {
    if (peer.sentCommit < node.commit) sendAppend(node, peer, true, null);
  }
  settleConfiguration(node);
}

/**
 * Invariant: a leader counts itself only up to its last durable entry (thesis §10.2.1), and never counts members
 * whose log is being repaired.
 */
function matchOf(node: RaftNode, id: NodeId): number {
  if (id === node.id) return node.durability.durableIndex;
  const peer = node.peers.get(id);
  return peer === undefined || peer.recovery !== null ? 0 : peer.matchIndex;
}

export function receiveAppendResponse(
  node: RaftNode,
  peer: Progress,
  response: AppendResponse,
): void {
  const { state } = peer;
  if (!response.accepted) {
    const { index, hintIndex, hintTerm } = response;
    const meeting = node.log.lastIndexWithTermAtMost(hintIndex, hintTerm);
    if (peer.rejected(index, meeting)) {
      tracePeer(node, peer, state);
      sendAppend(node, peer, true, null);
    }
    return;
  }
  // Ignore acknowledgements beyond the end of this log.
  if (response.index > node.log.lastIndex) {
    node.drop(response, 'beyond_log');
    return;
  }
  if (state === 'snapshot' && response.index + 1 < node.log.firstIndex) {
    receiveTooOld(node, peer, response.index);
    return;
  }
  const wasPaused = peer.isPaused;
  if (peer.accepted(response.index)) {
    tracePeer(node, peer, state);
    const { commit } = node;
    advanceCommit(node);
    if (node.commit === commit && wasPaused) sendAppend(node, peer, peer.sentCommit < commit, null);
  }
  fillWindow(node, peer);
  if (peer.id === node.transferringTo) orderCampaign(node, peer);
}

/** The peer installed a snapshot, but the entries after it have been compacted meanwhile. */
function receiveTooOld(node: RaftNode, peer: Progress, index: number): void {
  if (index <= peer.matchIndex) return;
  peer.matchIndex = index;
  restartSnapshot(node, peer);
}

/** A leader that hears no quorum within an election timeout steps down (thesis §6.2). */
export function checkQuorum(node: RaftNode): void {
  const heard = new Map<NodeId, boolean>([[node.id, true]]);
  for (const peer of node.peers.values()) {
    heard.set(peer.id, peer.isActive && peer.recovery === null);
    peer.isActive = false;
  }
  if (quorumVote(node.configuration, heard) === 'won') return;
  node.becomeFollower(node.term, null, 'quorum_lost');
}
