// Leadership transfer, on request or because this leader must stop (thesis §3.10).
import type { TransferOutcome } from './effects';
import type { RaftNode } from './node';
import type { Progress } from './progress';
import { sendAppend } from './replication';
import type { NodeId } from './types';

export function transferLeadership(node: RaftNode, to: NodeId | null): TransferOutcome {
  const refuse = (
    code: 'not_leader' | 'unknown_member' | 'already_leader' | 'no_candidate',
  ): TransferOutcome => ({ accepted: false, code, leader: node.leader });
  if (node.role !== 'leader') return refuse('not_leader');
  if (to === node.id) return refuse('already_leader');
  const peer = to === null ? successorOf(node) : node.peers.get(to);
  if (peer === undefined) return refuse(to === null ? 'no_candidate' : 'unknown_member');
  if (!canLead(node, peer)) return refuse('no_candidate');
  if (node.transferringTo !== null && node.transferringTo !== peer.id) {
    node.out.trace({ kind: 'transferAborted', to: node.transferringTo });
  }
  node.transferringTo = peer.id;
  // The transfer may take one election timeout; then the quorum check cancels it.
  node.electionElapsed = 0;
  node.out.trace({ kind: 'transferStarted', to: peer.id });
  if (!orderCampaign(node, peer)) sendAppend(node, peer, true, null);
  return { accepted: true, to: peer.id };
}

/** Tells the peer to campaign once it has the whole log. */
export function orderCampaign(node: RaftNode, peer: Progress): boolean {
  if (peer.matchIndex !== node.log.lastIndex) return false;
  order(node, peer);
  return true;
}

/** The peer may campaign late and in spite of a lease, so this leader has no lease from now on. */
function order(node: RaftNode, peer: Progress): void {
  node.lease.forfeit();
  node.out.send(peer.id, { kind: 'timeoutNow', from: node.id, term: node.term });
}

/** Whether the peer is a voter, stays one, and has a complete log. */
function canLead(node: RaftNode, peer: Progress): boolean {
  return node.configuration.incoming.includes(peer.id) && peer.recovery === null;
}

/** The voter with the longest log, active ones first. */
function successorOf(node: RaftNode): Progress | undefined {
  let best: Progress | undefined;
  for (const peer of node.peers.values()) {
    if (!canLead(node, peer)) continue;
    if (best === undefined || rank(node, peer) > rank(node, best)) best = peer;
  }
  return best;
}

function rank(node: RaftNode, peer: Progress): number {
  return peer.matchIndex + (peer.isHeardBy(node) ? 0.5 : 0);
}

/**
 * Steps down at once and tells a suitable successor to campaign, so that the cluster need not wait for an election
 * timeout.
 */
export function handOver(node: RaftNode, reason: 'disk_stalled' | 'removed'): void {
  const successor = successorOf(node);
  if (successor !== undefined) order(node, successor);
  node.becomeFollower(node.term, null, reason);
}
