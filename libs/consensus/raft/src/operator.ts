// Forces a configuration after a quorum is permanently lost. An operator decides this, since it bypasses the rules of elections.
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
