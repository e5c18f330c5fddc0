// Repairs for an audit, of records that an older release or an operator has written without the actor.

import { type NetworkView } from './network-view';
import { accept, type AddressRecord, type Command, type MacRecord, type Outcome } from './records';
import { settleService, type ServiceContext } from './service-addresses';

/** Replaces a wrong record. Without `record`, the actor only reads the record again. */
export interface RepairCommand extends Command {
  readonly kind: 'repair';
  readonly repair:
    | {
        readonly of: 'address';
        /** The address in sortable form. */
        readonly id: string;
        readonly record?: AddressRecord | null | undefined;
      }
    | {
        readonly of: 'mac' | 'name';
        readonly id: string;
        readonly record?: MacRecord | null | undefined;
      }
    /** Its record and its addresses. */
    | { readonly of: 'service'; readonly id: string; readonly record?: undefined };
}

/** The commit compares the record with the view. If they differ, the actor reads the record and decides again. */
export function repair(
  view: NetworkView,
  { repair: wanted }: RepairCommand,
  context: ServiceContext,
): Outcome<{ kind: 'repair'; hasShortage?: true }> {
  const { dependencies, restedAt } = context;
  const { of, id, record } = wanted;
  switch (of) {
    case 'address':
      if (record === undefined) dependencies.address(id);
      else view.write(id, record, { restedAt });
      break;
    case 'mac':
      if (record === undefined) dependencies.mac(id);
      else view.writeMac(id, record);
      break;
    case 'service':
      dependencies.key('service', id);
      if (settleService(view, id, context) === undefined) break;
      return accept({ kind: 'repair', hasShortage: true });
    case 'name':
      if (record === undefined) dependencies.key('name', id);
      else view.endpoints.writeName(id, record?.endpointId ?? null);
  }
  return accept({ kind: 'repair' });
}
