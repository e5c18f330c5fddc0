// Chooses a free address, and holds it in a view.

import type { AddressRecord } from '@skein/contracts';
import {
  addressFromSortable,
  formatAddress,
  sortableAddress,
  type Address,
  type Cidr,
  type Family,
} from '@skein/ip';
import { type NetworkView } from './network-view';
import { type SubnetPool } from './subnet-pool';

export interface Chosen {
  readonly address: Address;
  readonly pool: SubnetPool;
}

interface Wanted {
  readonly family: Family;
  readonly range?: Cidr | undefined;
  readonly isForService?: boolean;
}

/**
 * The next free address (next-fit) in the first subnet that has any, else one that has rested long
 * enough, else the one that has rested longest. A name's former address comes after all of those.
 * Null if the pool is exhausted.
 */
export function findAddress(
  view: NetworkView,
  wanted: Wanted,
  { monotonicMs }: { readonly monotonicMs: number },
): Chosen | null {
  const { endpoints } = view;
  const isFormer = (one: Address): boolean =>
    endpoints.serviceWithFormer(formatAddress(one)) !== undefined;
  const unknown = endpoints.hasFormerAddresses && findExcept(view, wanted, monotonicMs, isFormer);
  return unknown || findExcept(view, wanted, monotonicMs, () => false);
}

function findExcept(
  view: NetworkView,
  { family, range, isForService = false }: Wanted,
  monotonicMs: number,
  isLeftOut: (address: Address) => boolean,
): Chosen | null {
  const pools = view.pools.filter((one) => one.cidr.family === family);
  const isOccupied = (one: Address): boolean => view.isRecorded(one) || isLeftOut(one);
  for (const pool of pools) {
    const address = isForService ? pool.findLastFree(isOccupied) : pool.findFree(isOccupied, range);
    if (address !== null) return { pool, address };
  }
  let best: (Chosen & { restedAt: number }) | null = null;
  for (const [sortable, restedAt] of view.resting()) {
    const address = addressFromSortable(sortable);
    const own = pools.find((one) => one.isDynamic(address, range));
    if (own === undefined || isLeftOut(address)) continue;
    if (best === null || restedAt < best.restedAt) best = { address, pool: own, restedAt };
    if (best.restedAt <= monotonicMs) break;
  }
  return best;
}

/** Writes the record of a new holder. If the address was resting, the record also names its previous endpoint. */
export function holdAddress(view: NetworkView, address: Address, record: AddressRecord): void {
  const sortable = sortableAddress(address);
  const { endpointId, cause: freed, previous: earlier } = view.entry(sortable)?.record ?? {};
  if (earlier !== undefined) view.keepDetach(earlier, record.cause);
  const previous =
    endpointId === undefined ? {} : { previous: { endpointId, command: freed?.command } };
  view.write(sortable, { ...record, ...previous }, { address });
}
