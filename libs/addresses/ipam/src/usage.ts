// Counts the used and free addresses of a network and lists their holders, for the `usage` request and for error messages.

import type { AddressRecord, SubnetRecord } from '@skein/contracts';
import { address, type Family } from '@skein/ip';
import { heldText, idleHolder, nothingHeld, type Held } from '@skein/share';
import { type NetworkRecord } from './records';
import { SubnetPool } from './subnet-pool';

export interface SubnetUsage {
  readonly cidr: string;
  /** Number of usable addresses, as text above 2^53. */
  readonly total: number | string;
  readonly used: number;
  readonly resting: number;
  readonly reserved: number;
  readonly pool: { size: number | string; available: number | string; held: Held };
}

/** Maximum number of holders in an error. */
const maxHoldersInError = 5;

/** `downHosts` is absent if the caller does not know them. */
export function countUsage(
  network: NetworkRecord,
  records: Iterable<AddressRecord>,
  now: number,
  downHosts?: ReadonlySet<string | undefined>,
): SubnetUsage[] {
  const counts = network.subnets.map((subnet) => ({
    pool: new SubnetPool(subnet),
    held: { ...nothingHeld },
    taken: 0n,
    resting: 0,
    reserved: 0,
  }));
  for (const record of records) {
    const parsed = address(record.address);
    const count = counts.find(({ pool }) => pool.contains(parsed));
    if (count === undefined) continue;
    const { held, pool } = count;
    const isStranded = record.isKept === true && downHosts?.has(record.host) === true;
    if (record.state === 'resting') count.resting += Number((record.until ?? 0) > now);
    else if (record.isKept) held[idleHolder(record.keptAs)] += 1;
    else if (record.kind === 'endpoint') held.containers += 1;
    else if (record.service !== undefined) held.services += 1;
    else count.reserved += 1;
    if (isStranded) held.onDownHosts = (held.onDownHosts ?? 0) + 1;
    const isAvailable = record.state === 'resting' || (record.keptAs === 'spare' && !isStranded);
    if (!isAvailable && pool.isDynamic(parsed)) count.taken += 1n;
  }
  return counts.map(({ pool: { total, dynamicCount }, held, taken, ...rest }, index) => ({
    cidr: network.subnets[index]?.cidr ?? '',
    total: countable(total),
    used: held.containers + held.services,
    ...rest,
    pool: { size: countable(dynamicCount), available: countable(dynamicCount - taken), held },
  }));
}

function countable(count: bigint): number | string {
  return count <= BigInt(Number.MAX_SAFE_INTEGER) ? Number(count) : String(count);
}

/**
 * Facts of the error `pool_exhausted`: the usage of each subnet of the family, the first holders, and the hosts with the most addresses.
 */
export function exhaustion(
  network: NetworkRecord,
  records: Iterable<AddressRecord>,
  { now, family }: { now: number; family: Family },
): { readonly heldBy: string; readonly [fact: string]: unknown } {
  const all = [...records].filter((one) => address(one.address).family === family);
  const usage = countUsage(network, all, now).filter(
    (_, index) => new SubnetPool(network.subnets[index] as SubnetRecord).cidr.family === family,
  );
  const sum = (key: 'used' | 'resting' | 'reserved'): number =>
    usage.reduce((total, subnet) => total + subnet[key], 0);
  const totals = usage.map(({ total }) => BigInt(total));
  const held = all.filter(({ state, kind }) => state === 'held' && kind === 'endpoint');
  return {
    total: countable(totals.reduce((a, b) => a + b, 0n)),
    used: sum('used'),
    resting: sum('resting'),
    reserved: sum('reserved'),
    heldBy: heldText(...usage.map(({ pool }) => pool.held)),
    // `pool` would count the spares of hosts that are down as available.
    subnets: usage.map(({ pool: _, ...subnet }) => subnet),
    holders: held
      .slice(0, maxHoldersInError)
      .map(({ address: text, endpointId, host }) => ({ address: text, endpointId, host })),
    hosts: topHosts(held),
  };
}

function topHosts(held: readonly AddressRecord[]): { host: string; addresses: number }[] {
  const counts = new Map<string, number>();
  for (const { host = '' } of held) counts.set(host, (counts.get(host) ?? 0) + 1);
  return [...counts]
    .map(([host, addresses]) => ({ host, addresses }))
    .sort((a, b) => b.addresses - a.addresses)
    .slice(0, maxHoldersInError);
}
