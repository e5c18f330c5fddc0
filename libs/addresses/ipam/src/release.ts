// Releases addresses and MACs in a view. Released addresses rest before another endpoint gets them. Their records are deleted after the
// rest.

import type { AddressRecord } from '@skein/contracts';
import { textOf, type AllocationContext } from './allocate';
import { leaveFloating, type RestContext } from './floating';
import { type Entry, type NetworkView } from './network-view';
import { accept, refuse, type Outcome } from './records';

export type ReleaseContext = RestContext & Pick<AllocationContext, 'dependencies'>;

/**
 * Releases all addresses of the endpoints and returns how many endpoints had any. Invariant (P1): the address of an attached endpoint is
 * never released. The commit compares that none of the endpoints exists. The endpoints in `stopped` only leave their floating addresses.
 */
export function releaseAll(
  view: NetworkView,
  endpointIds: readonly string[],
  context: ReleaseContext,
  stopped: readonly string[] = [],
): Outcome<number> {
  const { cause, until, restedAt, fencing, dependencies } = context;
  let released = 0;
  for (const [index, endpointId] of endpointIds.entries()) {
    const held = view.heldByEndpoint(endpointId);
    const detachment = view.endpoints.detachment(endpointId);
    if (detachment !== undefined) view.endpoints.writeDetachment(endpointId, null);
    if (held.length === 0 && view.floatingOf(endpointId).length === 0) continue;
    dependencies.key('endpoint', endpointId);
    if (view.endpoints.has(endpointId)) {
      const facts = { endpointId, addresses: held.map(textOf) };
      const message = `Endpoint ${endpointId} is attached: detach it to release its addresses`;
      return refuse('endpoint_attached', message, { field: `endpointIds.${index}`, facts });
    }
    released += 1;
    // While the addresses rest, they keep the id of the command that detached the endpoint.
    const command = detachment?.command ?? cause.command;
    const freed = command === undefined ? cause : { ...cause, command };
    for (const sortable of held) {
      const { isKept: _, keptAs: __, ...record } = view.entry(sortable)?.record as AddressRecord;
      view.write(
        sortable,
        { ...record, state: 'resting', until, fencing, cause: freed },
        { restedAt },
      );
    }
    const mac = view.macKeptFor(endpointId);
    if (mac !== undefined) view.writeMac(mac, null);
  }
  leaveFloating(view, [...endpointIds, ...stopped], context);
  return accept(released);
}

/** How long a request is repeated at most. */
const repeatMs = 30_000;

/** Deletes the records of addresses whose rest is over, with up to `limit` changes. Returns their number. */
export function sweepRested(
  view: NetworkView,
  { monotonicMs, limit, restMs }: { monotonicMs: number; limit: number; restMs: number },
): number {
  // A record names up to two detaches: that of its endpoint, and that of the previous one. After a short rest, a client may still repeat
  // either. So both are remembered in records of their own, which makes three changes for each address.
  const isShort = restMs < repeatMs;
  const most = isShort ? Math.floor(limit / 3) : limit;
  const rested: string[] = [];
  for (const [sortable, restedAt] of view.resting()) {
    if (restedAt > monotonicMs || rested.length >= most) break;
    rested.push(sortable);
  }
  for (const sortable of rested) {
    const { endpointId, previous = {}, cause } = (view.entry(sortable) as Entry).record;
    if (isShort) {
      view.keepDetach({ endpointId, command: cause.command }, cause);
      view.keepDetach(previous, cause);
    }
    view.write(sortable, null);
  }
  return rested.length;
}
