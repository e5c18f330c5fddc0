// Repairs for an audit, of records that an older release or an operator has written without the actor.

import { type NetworkView } from './network-view';
import { accept, type CommandOf, type Outcome } from './records';
import { settleService, type ServiceContext } from './service-addresses';

/**
 * Replaces a wrong record, or only reads it again. The commit compares the record with the view. If
 * they differ, the actor reads the record and decides again.
 */
export function repair(
  view: NetworkView,
  { repair: wanted }: CommandOf<'repair'>,
  context: ServiceContext,
): Outcome<{ kind: 'repair'; hasShortage?: true }> {
  const { dependencies, restedAt } = context;
  const { id } = wanted;
  switch (wanted.of) {
    case 'address':
      if (wanted.record === undefined) dependencies.address(id);
      else view.write(id, wanted.record, { restedAt });
      break;
    case 'mac':
      if (wanted.record === undefined) dependencies.mac(id);
      else view.writeMac(id, wanted.record);
      break;
    case 'service':
      dependencies.key('service', id);
      if (settleService(view, id, context) === undefined) break;
      return accept({ kind: 'repair', hasShortage: true });
    case 'name':
      if (wanted.record === undefined) dependencies.key('name', id);
      else view.endpoints.writeName(id, wanted.record?.endpointId ?? null);
  }
  return accept({ kind: 'repair' });
}
