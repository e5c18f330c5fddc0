// Detaching endpoints. Invariant (P1): an address stays held until its host has unplugged the endpoint, has rebooted or was removed, or,
// on a network with `fence`, has been down for longer than its lease. Then it is released, and rests. The addresses of a kept endpoint stay
// held, since its host may use them again without asking (P12).

import type { AddressRecord } from '@skein/contracts';
import { type AllocationContext } from './allocate';
import { leaveFloating, type RestContext } from './floating';
import { type NetworkView } from './network-view';
import { accept, refuse, type CommandOf, type EndpointDraft, type Outcome } from './records';
import { releaseAll } from './release';

export interface DetachReply {
  readonly kind: 'detach';
  /** Ids of the detached endpoints. With `isRepeated`, those that this command detached before. */
  readonly detached: string[];
  readonly isRepeated?: true;
}

export type DetachContext = AllocationContext & RestContext;

/** Deletes endpoints and their names. Ignores unknown ids. */
export function detach(
  view: NetworkView,
  command: CommandOf<'detach'>,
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
  const keep = new Map(command.keep?.map((record) => [record.id, record]));
  // Otherwise the caller means an attached endpoint, and a kept one stays.
  const endsKeeping = isSilent || (isFinal && command.ifAbsent !== true);
  const ended: string[] = [];
  for (const id of endpointIds) {
    context.dependencies.key('endpoint', id);
    const known = view.endpoints.get(id);
    const kept = keep.get(id);
    for (const name of known?.names ?? []) view.endpoints.writeName(name, null);
    if (known !== undefined) view.endpoints.write(id, null);
    if (known !== undefined && kept !== undefined) keepAddresses(view, kept, command);
    else if (known !== undefined || (view.endpoints.isKept(id) && endsKeeping && !kept))
      ended.push(id);
    // An id without an endpoint is recorded too, so that a late attach is refused.
    else if (isFinal && !view.endpoints.isGone(id))
      view.endpoints.writeDetachment(id, detachmentOf(view, id, command));
  }
  // A stopped container leaves its floating addresses, unless it gets them again when it starts.
  const stopped = detached.filter((id) => keep.has(id) && !keep.get(id)?.allowedAddresses);
  if (isSilent) {
    const released = releaseAll(view, ended, context, stopped);
    if (!released.ok) return released;
  } else {
    for (const id of ended) view.endpoints.writeDetachment(id, detachmentOf(view, id, command));
    leaveFloating(view, stopped, context);
  }
  return accept({ kind: 'detach', detached });
}

function keepAddresses(view: NetworkView, kept: EndpointDraft, command: CommandOf<'detach'>): void {
  view.endpoints.writeDetachment(kept.id, { ...detachmentOf(view, kept.id, command), kept });
  for (const sortable of view.heldByEndpoint(kept.id)) {
    view.write(sortable, { ...(view.entry(sortable)?.record as AddressRecord), isKept: true });
  }
}

/** With the host and boot for which the addresses are held. */
function detachmentOf(view: NetworkView, endpointId: string, { cause }: CommandOf<'detach'>) {
  const [sortable] = view.heldByEndpoint(endpointId);
  const { host, bootId } = (sortable && view.entry(sortable)?.record) || {};
  const networkId = view.network.id;
  const { lastOwner } = view.endpoints.detachment(endpointId) ?? {};
  return { endpointId, networkId, host, bootId, state: 'detached', lastOwner, cause } as const;
}
