// Tells which addresses can serve as a spare. The registry and the hosts must agree on that.

import { address, cidr, contains, withoutPrefix } from '@skein/ip';
import type { NetworkFact } from '../facts';

/**
 * Whether the store could have chosen these addresses for a container without wishes: one of each
 * family that the network has now, from the ranges of its subnets.
 */
export function suitsAnyContainer(
  addresses: readonly string[],
  { subnets }: Pick<NetworkFact, 'subnets'>,
): boolean {
  const ranges = subnets.map((subnet) => cidr(subnet.range ?? subnet.cidr));
  const held = addresses.map((text) => address(withoutPrefix(text)));
  const isInRange = held.every((own) => ranges.some((range) => contains(range, own)));
  return isInRange && held.length === new Set(ranges.map(({ family }) => family)).size;
}
