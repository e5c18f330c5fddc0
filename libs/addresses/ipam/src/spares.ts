// Grants a host addresses in advance. A spare is a kept endpoint that has never had a container, so
// it leaves its host only as the addresses of a stopped container do (P1).

import { address, type Family } from '@skein/ip';
import { allocateAll, type Allocation, type AllocationContext } from './allocate';
import type { NetworkView } from './network-view';
import { accept, type CommandOf, type NetworkRecord, type Outcome } from './records';
import { SubnetPool } from './subnet-pool';

export function grantSpares(
  view: NetworkView,
  { records, bootId, cause }: CommandOf<'grantSpares'>,
  context: AllocationContext,
): Outcome<{ kind: 'grantSpares' }> {
  const { endpoints, network } = view;
  // A repeated command grants nothing twice.
  for (const record of records.filter(({ id }) => !endpoints.isGone(id))) {
    const place = { endpointId: record.id, host: record.host, bootId };
    const allocated = allocateAll(view, [{ ...place, isSpare: true }], context);
    if (!allocated.ok) return allocated;
    const { addresses, mac } = allocated.reply[0] as Allocation;
    const kept = { ...record, addresses, mac, keptAs: 'spare' } as const;
    endpoints.writeDetachment(record.id, {
      ...place,
      networkId: network.id,
      state: 'detached',
      kept,
      cause,
    });
  }
  return accept({ kind: 'grantSpares' });
}

/** Returns the number of addresses that the scarcer family of a network can hand out. */
export function poolSizeOf({ subnets }: NetworkRecord): number {
  const sizes = new Map<Family, number>();
  for (const subnet of subnets) {
    const pool = new SubnetPool(subnet);
    const reserved = [subnet.gateway, ...Object.values(subnet.reserved)];
    const inRange = reserved.filter((text) => pool.isDynamic(address(text)));
    const { family } = pool.cidr;
    sizes.set(family, (sizes.get(family) ?? 0) + Number(pool.dynamicCount) - inRange.length);
  }
  return Math.min(...sizes.values());
}
