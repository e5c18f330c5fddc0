// The objects of egress routes that follow from what the host finds out itself: which egress hosts
// answer, and which addresses are its own.

import type { KernelObject } from '@skein/kernel';
import type { InNetwork } from '../share';
import { familiesOf, familyOfAddress } from '../uplink-plan';
import { connectionMark, egressChoice, egressPurpose, egressTable } from './egress-plan';
import { localAddresses, plannedRoutes, type EgressView } from './egress-plan';
import { elementIn } from '../tables';

const refusing = [
  'meta l4proto tcp reject with tcp reset',
  'reject with icmpx type admin-prohibited',
];

export function egressChoiceObjects(
  { netns, network }: InNetwork,
  { states, ownAddresses }: EgressView,
): KernelObject[] {
  const place = { netns, purpose: egressPurpose, table: egressTable, protects: 'nothing' } as const;
  const routes = plannedRoutes(network);
  const chains = routes.map((route): KernelObject => {
    const { chosen, kept } = egressChoice(network, route, states);
    const rules = [
      // A connection that has had no answer yet follows the choice.
      ...kept.map((host) => `ct state != new ct mark ${connectionMark(route, host)} goto sk-send`),
      ...(chosen === undefined
        ? refusing
        : [`ct mark set ${connectionMark(route, chosen)} goto sk-send`]),
    ];
    return { kind: 'chain', ...place, name: `sk-route-${route.name}`, rules };
  });
  const own = localAddresses(network, ownAddresses)
    .filter((address) => familiesOf(network).includes(familyOfAddress(address)))
    .map((key) => elementIn(place, `sk-own-${familyOfAddress(key)}`, key));
  return [...chains, ...own];
}
