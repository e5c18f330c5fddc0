// Operator commands that bypass the normal election rules: forcing a configuration after a quorum is permanently
// lost, and letting a member vote although it hears its leader.
import { isPlain } from './configuration-change';
import { startCampaign } from './election';
import type { RaftNode } from './node';
import type { Configuration, ProposalId } from './types';

/**
 * Opens a new term with `configuration` and campaigns at once. Also ends this member's recovery: lost entries stay
 * lost.
 */
export function forceConfiguration(
  node: RaftNode,
  id: ProposalId | undefined,
  configuration: Configuration,
): void {
  const { leader, installing } = node;
  const isValid = isPlain(configuration) && configuration.incoming.includes(node.id);
  if (!isValid || installing !== null) {
    const code = isValid ? 'change_in_progress' : 'invalid_configuration';
    node.out.proposal({ id, accepted: false, code, leader });
    return;
  }
  node.recovery = null;
  startCampaign(node, true, configuration);
  node.out.proposal({ id, accepted: true, index: node.log.lastIndex, term: node.term });
}

/** The election timer continues, so that this member doesn't campaign earlier itself. */
export function forgetLeader(node: RaftNode): void {
  const areLeasesOn = node.config.leaseMs !== undefined;
  if (node.role !== 'follower' || node.leader === null || areLeasesOn) return;
  node.followerReads.rejectAll(node.out, null);
  node.leader = null;
  const { term } = node;
  node.out.trace({
    kind: 'roleChanged',
    role: 'follower',
    term,
    leader: null,
    reason: 'forgotten',
  });
}
