// Detaching endpoints. Invariant (P1): an address stays held until its host has unplugged the endpoint, has rebooted or was removed, or,
// on a network with `fence`, has been down for longer than its lease. Then it is released, and rests.

import { type AllocationContext } from './allocate';
import { type NetworkView } from './network-view';
import { accept, refuse, type Command, type Outcome } from './records';
import { releaseAll } from './release';

/** Deletes endpoints and their names. Ignores unknown ids. */
export interface DetachCommand extends Command {
  readonly kind: 'detach';
  readonly endpointIds: readonly string[];
  /** A name of the endpoint, if the caller does not know its id. */
  readonly name?: string | undefined;
  /** True if the endpoints certainly can't send any more. Their addresses are then released immediately. */
  readonly isSilent: boolean;
  /** Also records ids that never had an endpoint, so that an attach that is still in progress is refused. */
  readonly isFinal?: boolean | undefined;
  /** Changes nothing and fails if one of the ids has an endpoint. */
  readonly ifAbsent?: boolean | undefined;
}

export interface DetachReply {
  readonly kind: 'detach';
  /** Ids of the detached endpoints. With `isRepeated`, those that this command detached before. */
  readonly detached: string[];
  readonly isRepeated?: true;
}

export interface DetachContext extends AllocationContext {
  /** End of the rest: on the wall clock, for users, and on the driver's monotonic clock. */
  readonly until: number;
  readonly restedAt: number;
}

export function detach(
  view: NetworkView,
  command: DetachCommand,
  context: DetachContext,
): Outcome<DetachReply> {
  const { isSilent, isFinal = false, cause, name } = command;
  const named = name === undefined ? undefined : view.endpoints.named(name);
  const endpointIds = named === undefined ? command.endpointIds : [named];
  // A repeated command must not detach another endpoint that has the name by now.
  const before = cause.command === undefined ? undefined : view.endpoints.detachedBy(cause.command);
  if (before !== undefined) return accept({ kind: 'detach', detached: [before], isRepeated: true });
  const detached = endpointIds.filter((id) => view.endpoints.has(id));
  const [attached] = detached;
  if (command.ifAbsent === true && attached !== undefined) {
    context.dependencies.key('endpoint', attached);
    return refuse('precondition_failed', `Endpoint ${attached} is attached`, { field: 'ifAbsent' });
  }
  for (const id of endpointIds) {
    context.dependencies.key('endpoint', id);
    const known = view.endpoints.get(id);
    if (known === undefined && (!isFinal || view.endpoints.isGone(id))) continue;
    for (const name of known?.names ?? []) view.endpoints.writeName(name, null);
    if (known !== undefined) view.endpoints.write(id, null);
    // Also recorded for an id without an endpoint, so that a late attach is refused.
    if (!isSilent || known === undefined)
      view.endpoints.writeDetachment(id, detachmentOf(view, id, command));
  }
  if (!isSilent) return accept({ kind: 'detach', detached });
  const released = releaseAll(view, detached, context);
  return released.ok ? accept({ kind: 'detach', detached }) : released;
}

/** With the host and boot for which the addresses are held. */
function detachmentOf(view: NetworkView, endpointId: string, { cause }: DetachCommand) {
  const [sortable] = view.heldByEndpoint(endpointId);
  const { host, bootId } = (sortable && view.entry(sortable)?.record) || {};
  const networkId = view.network.id;
  return { endpointId, networkId, host, bootId, state: 'detached', cause } as const;
}
