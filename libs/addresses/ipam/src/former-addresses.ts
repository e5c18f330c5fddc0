// Some clients resolve a name only once, as nginx does. So when a name's container gets another
// address, its *former address* keeps leading to the name. It is free, and is given out last.
// Invariant (P1): the transaction that gives it to a new holder takes it from the name.

import type { AddressRecord } from '@skein/contracts';
import { serviceLimits } from '@skein/share';
import type { KnownDetachment } from './endpoint-index';
import type { NetworkView } from './network-view';
import type { ServiceRecord } from './records';
import { impliedService, type ServiceContext } from './service-addresses';

/** Each has its own entries in the kernel of each host. Beyond this number, the oldest ends. */
const maxFormerAddresses = 32;

interface FollowContext extends Pick<ServiceContext, 'cause'> {
  /** The position in the view's journal at which the command has begun. */
  readonly mark: number;
  /** Whether one more key fits into the command's transaction. */
  readonly hasRoom: () => boolean;
}

/** To be called after each command, since any of them may take or release an address. */
export function followFormerAddresses(view: NetworkView, context: FollowContext): void {
  const changes = [...view.changes(context.mark)];
  const ended = new Map<string | undefined, KnownDetachment | undefined>();
  for (const change of changes)
    if (change.kind === 'detachment') ended.set(change.id, change.before as KnownDetachment);
  for (const change of changes) {
    if (change.kind !== 'address') continue;
    const record = view.entry(change.id)?.record;
    if (record?.state === 'held') takeFromName(view, record.address, context);
    else if (record !== undefined && change.before?.record.state === 'held')
      leaveToName(view, record, ended.get(record.endpointId), context);
  }
}

function takeFromName(view: NetworkView, address: string, { mark }: FollowContext): void {
  const service = view.endpoints.serviceWithFormer(address);
  if (service === undefined) return;
  const left = service.formerAddresses?.filter((former) => former !== address);
  view.rewriteService(withList(service, 'formerAddresses', left), mark);
}

function leaveToName(
  view: NetworkView,
  { address }: AddressRecord,
  detachment: KnownDetachment | undefined,
  context: FollowContext,
): void {
  const { endpoints, network } = view;
  const { name, project } = detachment?.lastOwner ?? {};
  if (name === undefined || network.services !== 'auto' || !context.hasRoom()) return;
  const stored = endpoints.service(name);
  if (stored === undefined && endpoints.services >= serviceLimits.servicesOfNetwork) return;
  const heirs = endpoints.bearersOf(name).filter(({ isSecondCopy }) => !isSecondCopy);
  // Invariant (P16): the clients of one project never get to the next one that has the name.
  if (heirs.some(({ own }) => own?.project !== project)) return;
  const hasResolvedToIt = stored?.addresses
    ? stored.firstAddresses?.includes(address)
    : heirs.length === 1;
  if (!hasResolvedToIt) return;
  const service = stored ?? { ...impliedService(view, name, context), project };
  const formers = [...(service.formerAddresses ?? []), address].slice(-maxFormerAddresses);
  const firsts = service.firstAddresses?.filter((first) => first !== address);
  const withFormers = withList(service, 'formerAddresses', formers);
  view.rewriteService(withList(withFormers, 'firstAddresses', firsts), context.mark);
}

function withList(
  service: ServiceRecord,
  field: 'formerAddresses' | 'firstAddresses',
  list: readonly string[] = [],
): ServiceRecord {
  return { ...service, [field]: list.length > 0 ? list : undefined };
}
