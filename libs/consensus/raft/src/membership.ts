// How a leader changes the members (Raft §6, thesis §4): one change at a time, and only after an entry of its own
// term is committed. A joint configuration is left exactly once.
import { encodeConfiguration } from './codec';
import { isJoint, leaveJoint, nextConfiguration } from './configuration-change';
import type { RefusalCode } from './effects';
import type { ConfigurationChange } from './inputs';
import type { RaftNode } from './node';
import { appendOwn, broadcastAppend } from './replication';
import { handOver } from './transfer';
import type { Configuration, NodeId, ProposalId } from './types';

export function proposeConfiguration(
  node: RaftNode,
  id: ProposalId | undefined,
  change: ConfigurationChange,
): void {
  const next = judge(node, change);
  if (typeof next === 'string') {
    node.out.proposal({ id, accepted: false, code: next, leader: node.leader });
    return;
  }
  const { index, term } = appendOwn(node, 'configuration', encodeConfiguration(next));
  node.out.proposal({ id, accepted: true, index, term });
  broadcastAppend(node);
}

/** The next configuration, or why the change is refused now. */
function judge(node: RaftNode, change: ConfigurationChange): Configuration | RefusalCode {
  if (node.role !== 'leader') return 'not_leader';
  if (node.transferringTo !== null) return 'transferring';
  if (!hasOpenedTerm(node)) return 'term_not_opened';
  if (node.configurations.currentIndex > node.commit) return 'change_in_progress';
  const expected = change.kind === 'set' ? change.expectedIndex : undefined;
  if (expected !== undefined && expected !== node.configurations.currentIndex) {
    return 'configuration_changed';
  }
  const result = nextConfiguration(node.configuration, change);
  if ('code' in result) return result.code;
  const { configuration: next } = result;
  for (const id of next.incoming) {
    const code = node.configuration.incoming.includes(id) ? null : unfitness(node, id);
    if (code !== null) return code;
  }
  return next;
}

/** Before that, a change of an earlier leader may still turn out to be committed (raft-dev, 2015). */
function hasOpenedTerm(node: RaftNode): boolean {
  return node.log.termAt(node.commit) === node.term;
}

/** A learner may become a voter only when it is nearly up to date, because a slow voter delays commits. */
function unfitness(node: RaftNode, id: NodeId): 'learner_behind' | 'recovering' | null {
  const peer = node.peers.get(id);
  if (peer === undefined) return null;
  if (peer.recovery !== null) return 'recovering';
  const isNear = node.log.lastIndex - peer.matchIndex <= node.config.maxPromotionLag;
  const isFit = isNear && peer.state !== 'snapshot' && peer.isHeardBy(node);
  return isFit ? null : 'learner_behind';
}

/**
 * Called when a configuration is committed: leaves a joint one, and steps down if this leader is no longer a member.
 */
export function settleConfiguration(node: RaftNode): void {
  if (node.role !== 'leader' || node.configurations.currentIndex > node.commit) return;
  if (!node.isVoter) {
    handOver(node, 'removed');
    return;
  }
  const { configuration } = node;
  const isLeft = isJoint(configuration) && configuration.autoLeave === true;
  if (!isLeft || node.transferringTo !== null || !hasOpenedTerm(node)) return;
  appendOwn(node, 'configuration', encodeConfiguration(leaveJoint(configuration)));
  broadcastAppend(node);
}
