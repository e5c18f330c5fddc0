// Changes of many services, which may need several transactions: after a change of the network, when backends have left, and after a restore.

import { hasServiceAddresses, serviceLimits } from '@skein/share';
import { NetworkView, type NetworkContent } from './network-view';
import { accept, type CommandOf, type Outcome, type ServiceRecord } from './records';
import {
  checkBackends,
  impliedService,
  limitReached,
  refuseShortage,
  settleService,
  type ServiceContext,
} from './service-addresses';

export interface UpkeepReply {
  readonly kind: 'settleServices' | 'restoreServices';
  /** The transaction is full. The same command does the rest, `from` this service. */
  readonly next?: string;
}

export interface UpkeepContext extends ServiceContext {
  /** How many keys the command may write. */
  readonly room: number;
}

/**
 * Gives services the records and addresses that they lack, and releases those that they no longer
 * need.
 */
export function settleServices(
  view: NetworkView,
  { kind, names, from, idleBefore = -Infinity }: CommandOf<'settleServices'>,
  context: UpkeepContext,
): Outcome<UpkeepReply> {
  const rest = whileRoom(view, names ?? view.serviceNames(), { ...context, from }, (name) => {
    const isDue = (view.endpoints.service(name)?.idleSince ?? Infinity) <= idleBefore;
    const isExpired = isDue && view.endpoints.backendsOf(name) === 0;
    settleService(view, name, context, isExpired ? null : undefined);
  });
  return accept({ kind, ...rest });
}

/** Gives services exactly these addresses, except those that others hold. */
export function restoreServices(
  view: NetworkView,
  { kind, services, from }: CommandOf<'restoreServices'>,
  context: UpkeepContext,
): Outcome<UpkeepReply> {
  const addressesOf = new Map(services.map(({ name, addresses }) => [name, addresses]));
  const rest = whileRoom(view, addressesOf.keys(), { ...context, from }, (name) => {
    const known = view.endpoints.service(name) ?? impliedService(view, name, context);
    const wanted: ServiceRecord = {
      ...known,
      addresses: addressesOf.get(name),
      keepsAddress: true,
    };
    settleService(view, name, { ...context, defersServices: true }, wanted);
  });
  return accept({ kind, ...rest });
}

/** Refuses a record of the network with which a service would pass a limit or lack an address. Changes nothing. */
export function checkRoomForServices(content: NetworkContent, now: number): Outcome<null> {
  if (!hasServiceAddresses(content.network)) return accept(null);
  const view = new NetworkView(content);
  const names = view.serviceNames();
  const { servicesOfNetwork: limit } = serviceLimits;
  if (names.size > limit) {
    const message = `Network ${view.network.name} has ${names.size} services`;
    return limitReached(message, limit, names.size);
  }
  const ignored = (): void => undefined;
  const context = {
    cause: { request: '', at: now },
    now,
    monotonicMs: 0,
    fencing: 0,
    until: 0,
    restedAt: 0,
    dependencies: { address: ignored, mac: ignored, key: ignored },
    defersServices: false,
  };
  for (const name of names) {
    const crowded = checkBackends(view, name);
    if (!crowded.ok) return crowded;
    const shortage = settleService(view, name, context);
    if (shortage !== undefined) return refuseShortage(view, name, shortage, now);
  }
  return accept(null);
}

/** Stops before the change that would exceed `room`, or that would write a key a second time. */
function whileRoom(
  view: NetworkView,
  names: Iterable<string>,
  { room, from = '' }: { readonly room: number; readonly from: string | undefined },
  change: (name: string) => void,
): Omit<UpkeepReply, 'kind'> {
  const written = new Set<string>();
  const start = view.mark;
  for (const name of [...names].filter((each) => each >= from).sort()) {
    const { mark } = view;
    change(name);
    if (view.mark === mark) continue;
    for (const { kind, id } of view.changes(mark)) written.add(`${kind} ${id}`);
    if (written.size <= room && written.size === view.mark - start) continue;
    view.rollBack(mark);
    return { next: name };
  }
  return {};
}
