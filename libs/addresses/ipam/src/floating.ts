// Floating addresses, each of which belongs to a group of endpoints. Invariant (P1): the address is held until no endpoint of the group can
// send from it, which is when its own addresses are released, or when its host has closed the filter.

import type { AddressRecord } from '@skein/contracts';
import { address, addressFromSortable, formatAddress, sortableAddress } from '@skein/ip';
import { floatingAddressesOf, routingLimits } from '@skein/share';
import { staticAddress, type AllocationContext } from './allocate';
import { holdAddress } from './free-address';
import { type NetworkView } from './network-view';
import { accept, refuse, type EndpointDraft, type Outcome } from './records';

/**
 * Adds the endpoints to the groups of their floating addresses, in place of the endpoint
 * `replaced`. `fieldOf` names the field of an endpoint in errors.
 */
export function joinFloating(
  view: NetworkView,
  records: readonly EndpointDraft[],
  { cause, fencing, dependencies }: AllocationContext,
  fieldOf: (index: number) => string,
  replaced?: string,
): Outcome<null> {
  // A command writes each key once.
  const joining = new Map<string, { readonly ids: string[]; readonly field: string }>();
  for (const [index, record] of records.entries()) {
    for (const text of floatingAddressesOf(record)) {
      const sortable = sortableAddress(address(text));
      joining.getOrInsert(sortable, { ids: [], field: fieldOf(index) }).ids.push(record.id);
    }
  }
  for (const [sortable, { ids, field }] of joining) {
    dependencies.address(sortable);
    const known = view.entry(sortable)?.record;
    const before = known?.floating ?? [];
    const floating = [...new Set([...before.filter((id) => id !== replaced), ...ids])];
    const { endpointsOfFloatingAddress: limit } = routingLimits;
    if (floating.length > limit) {
      const message = `A floating address would have ${floating.length} endpoints: the limit is ${limit}`;
      return refuse('limit_reached', message, { field, facts: { limit, wanted: floating.length } });
    }
    if (known?.floating !== undefined) {
      if (ids.some((id) => !before.includes(id))) view.write(sortable, { ...known, floating });
      continue;
    }
    const free = staticAddress(view, addressFromSortable(sortable), { field, dependencies });
    if (!free.ok) return free;
    holdAddress(view, free.reply.address, {
      address: formatAddress(free.reply.address),
      networkId: view.network.id,
      state: 'held',
      kind: 'reserved',
      reservedAs: 'floating',
      floating,
      fencing,
      cause,
    });
  }
  return accept(null);
}

export interface RestContext extends Pick<AllocationContext, 'cause' | 'fencing'> {
  /** End of the rest: on the wall clock, for users, and on the driver's monotonic clock. */
  readonly until: number;
  readonly restedAt: number;
}

/** Takes the endpoints out of their groups, except those of the addresses in `kept`. The address of an empty group rests. */
export function leaveFloating(
  view: NetworkView,
  endpointIds: readonly string[],
  { until, restedAt, fencing, cause }: RestContext,
  kept: readonly string[] = [],
): void {
  for (const sortable of new Set(endpointIds.flatMap((id) => view.floatingOf(id)))) {
    const known = view.entry(sortable)?.record as AddressRecord;
    if (kept.includes(known.address)) continue;
    const { floating: before = [], reservedAs: _, ...record } = known;
    const floating = before.filter((id) => !endpointIds.includes(id));
    if (floating.length > 0) view.write(sortable, { ...known, floating });
    else view.write(sortable, { ...record, state: 'resting', until, fencing, cause }, { restedAt });
  }
}
