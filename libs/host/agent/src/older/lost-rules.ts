// Invariant (P10): a registry that knows no policies does not open a network with `deny`. It sends
// the network as it was before, or only its endpoints. Such a share is refused, so the kernel stays
// as it is. The same holds for a registry that knows no egress routes (P13).

import type { Share } from '@skein/contracts';
import { hasEgress } from '@skein/share';
import type { Push, ShareIntake } from '../share/share-intake';

export function losesRules(push: Push, committed: ShareIntake): boolean {
  if (push.kind !== 'snapshot') return false;
  if (!push.knowsEgress && committed.received.networks.some(hasEgress)) return true;
  if (push.knowsPolicies) return false;
  const after = push.share;
  const denying = committed.received.networks.filter(({ policy }) => policy === 'deny');
  const isOpen = (id: string): boolean =>
    after.networks.some((network) => network.id === id && network.policy !== 'deny');
  if (denying.some(({ id }) => isOpen(id))) return true;
  const used = new Set(after.endpoints.map(({ networkId }) => networkId));
  const lacksNetwork = ({ networks }: Share): boolean =>
    [...used].some((id) => !networks.some((network) => network.id === id));
  if (!lacksNetwork(after)) return false;
  return denying.some(({ id }) => used.has(id)) || lacksNetwork(committed.amend(after));
}
