// Recovery of members whose log was damaged. Such a member has lost entries that it acknowledged, so it neither votes
// nor counts until its leader has made sure that it has all of them again. Its responses are marked. If so many
// members recover at once that no quorum is left, an operator must decide (`forceConfiguration`).
import type { RaftNode } from './node';
import { beginRecovery } from './own-recovery';
import type { PeerRecovery, Progress } from './progress';
import { quorumValue } from './quorum';
import type {
  AppendResponse,
  Heartbeat,
  HeartbeatResponse,
  InstallSnapshotResponse,
  RaftMessage,
} from './messages';

export type PeerAnswer = AppendResponse | HeartbeatResponse | InstallSnapshotResponse;

/**
 * For a member that started with an empty disk: a message that assumes an earlier vote or acknowledgement shows that
 * its disk was replaced. A newly added member starts as a learner and gets no such message.
 */
export function noticeLostPast(node: RaftNode, message: RaftMessage): void {
  if (!node.isNew || !showsPast(node, message)) return;
  if (node.role !== 'follower') node.becomeFollower(node.term, null);
  node.recovery = beginRecovery(node.config.random, true);
  node.out.trace({ kind: 'pastLost' });
}

function showsPast(node: RaftNode, message: RaftMessage): boolean {
  switch (message.kind) {
    case 'preVote':
    case 'vote':
      return message.lastIndex > 0;
    case 'heartbeat':
      // The commit index in a heartbeat never exceeds what the leader knows this member to have.
      return message.commit > 0;
    case 'append':
      // A cluster's first leader starts with the first entry; later leaders start at the end of their log.
      return node.isVoter && message.prevIndex > 0;
    case 'installSnapshot':
      return node.isVoter;
    default:
      return false;
  }
}

/** Marks every response of a recovering member. */
export function marked<T extends PeerAnswer>(node: RaftNode, answer: T): T {
  const { recovery } = node;
  if (recovery === null) return answer;
  const { token, isVoteLost } = recovery;
  return { ...answer, recovery: token, ...(isVoteLost ? { isVoteLost } : null) };
}

/** On the recovering member: the leader reports that the log is complete again. */
export function endOwnRecovery(node: RaftNode, { endsRecovery }: Heartbeat): void {
  if (node.recovery === null || endsRecovery !== node.recovery.token) return;
  node.recovery = null;
  node.out.trace({ kind: 'recoveryEnded' });
}

/**
 * On the leader, for each response: detects the start and end of recoveries. Returns false if the response was sent
 * before the peer's log was damaged and must be ignored.
 */
export function hearRecovery(node: RaftNode, peer: Progress, answer: PeerAnswer): boolean {
  const { recovery: token } = answer;
  if (token === undefined) return peer.recovery === null || hearEnd(node, peer, answer);
  if (peer.recovery?.token === token) return true;
  if (peer.endedRecoveries.has(token)) {
    node.drop(answer, 'recovering');
    return false;
  }
  const { lastIndex } = node.log;
  const isVoteLost = answer.isVoteLost === true;
  peer.startRecovery(
    { token, isVoteLost, floor: lastIndex, round: null, commit: 0, isEnding: false, endRound: 0 },
    lastIndex + 1,
  );
  node.out.trace({ kind: 'peerRecovering', peer: peer.id });
  return true;
}

/**
 * A response without the mark may have been sent before the damage. Only a response to a heartbeat that ended the
 * recovery is certainly newer; its round number shows that.
 */
function hearEnd(node: RaftNode, peer: Progress, answer: PeerAnswer): boolean {
  const { recovery } = peer;
  const hasEnded =
    recovery?.isEnding === true &&
    answer.kind === 'heartbeatResponse' &&
    answer.round >= recovery.endRound;
  if (!hasEnded) {
    if (recovery?.isEnding === false && hasLostMark(recovery, answer)) return true;
    node.drop(answer, 'recovering');
    return false;
  }
  peer.endedRecoveries.add(recovery.token);
  peer.recovery = null;
  node.out.trace({ kind: 'peerRecovered', peer: peer.id });
  return true;
}

/**
 * A mark may arrive after the peer has restarted, and has recovered with another token. An unmarked
 * response to a later round shows that. The peer's responses must then be heard, or it would never
 * catch up. It still counts only after the usual end, and as if it had lost its disk meanwhile.
 */
function hasLostMark(recovery: PeerRecovery, answer: PeerAnswer): boolean {
  const isLater =
    answer.kind === 'heartbeatResponse' && answer.round >= (recovery.round ?? Infinity);
  if (isLater) recovery.isVoteLost = recovery.isUnmarked = true;
  return recovery.isUnmarked === true;
}

/** On the leader, at each heartbeat: returns true if a recovery needs a new round. */
export function startRecoveryRounds(node: RaftNode): boolean {
  let isStarting = false;
  for (const { recovery } of node.peers.values()) {
    if (recovery === null) continue;
    if (recovery.isEnding && recovery.endRound > node.leaderReads.round) isStarting = true;
    if (recovery.round !== null) continue;
    recovery.round = node.leaderReads.round + 1;
    recovery.commit = node.commit;
    isStarting = true;
  }
  return isStarting;
}

/**
 * Ends a recovery once its round is confirmed and the peer's disk has all entries that were committed before the
 * round or that it may have acknowledged to this leader. These include all that it acknowledged to earlier leaders,
 * since none of them was elected by its vote. A lost vote could still elect a leader of a later term, unless every
 * other voter has responded in the current term.
 */
export function settleRecoveries(node: RaftNode): void {
  for (const peer of node.peers.values()) {
    const { recovery } = peer;
    if (recovery === null || recovery.round === null || recovery.isEnding) continue;
    if (peer.matchIndex < Math.max(recovery.commit, recovery.floor)) continue;
    recovery.isEnding = isRoundConfirmed(node, recovery.round, recovery);
    recovery.endRound = node.leaderReads.round + 1;
  }
}

function isRoundConfirmed(node: RaftNode, round: number, { isVoteLost }: PeerRecovery): boolean {
  const acked = (id: string): number => ackedRoundOf(node, id);
  if (quorumValue(node.configuration, acked) < round) return false;
  if (!isVoteLost) return true;
  const { incoming, outgoing } = node.configuration;
  const isHeard = (id: string): boolean =>
    acked(id) >= round || (node.peers.get(id)?.recovery ?? null) !== null;
  return [...incoming, ...outgoing].every(isHeard);
}

/** The newest round in which a member counts. */
export function ackedRoundOf(node: RaftNode, id: string): number {
  if (id === node.id) return Infinity;
  const peer = node.peers.get(id);
  return peer === undefined || peer.recovery !== null ? 0 : peer.ackedRound;
}
