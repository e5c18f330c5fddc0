// Gives the choice of addresses the facts of a modelled host. A use that the host has written
// belongs to the container that is named after its address. The others are spares.

import { chooseAddresses, isWritten } from '../src';
import type { AddressState, Choice, ContainerUse, Situation, Starting, Use } from '../src';

export type PlacedUse = ContainerUse & { readonly at: 0 | 1 };

const network = { spares: 1, subnets: [{ cidr: '10.0.0.0/24', gateway: '', reserved: {} }] };

export const containerOf = (at: number): { name: string } => ({ name: `c${at}` });

export function choose(
  states: readonly (AddressState<Use> | undefined)[],
  starting: Omit<Starting, 'networkId'>,
  managers: Situation<PlacedUse>['managers'],
): Choice<PlacedUse> {
  const uses = ([0, 1] as const).flatMap((at): PlacedUse[] => {
    const { use } = states[at] ?? {};
    const place = { at, networkId: 'n', addresses: [`10.0.0.${at + 2}/24`], mac: `mac${at}` };
    const container = use && isWritten(use.stamp) ? containerOf(at) : undefined;
    return use ? [{ ...use, ...place, container }] : [];
  });
  const stopped = uses.filter(({ at, state }) => state === 'stopped' && states[at]?.grant);
  const situation = { uses, stopped, network, managers, isDrained: false };
  return chooseAddresses({ networkId: 'n', ...starting }, situation);
}
