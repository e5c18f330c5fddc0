// Repairs for an audit, of records that an older release or an operator has written without the actor.

import { type Dependencies } from './allocate';
import { type NetworkView } from './network-view';
import { accept, type AddressRecord, type Command, type MacRecord, type Outcome } from './records';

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
      };
}

/** The commit compares the record with the view. If they differ, the actor reads the record and decides again. */
export function repair(
  view: NetworkView,
  { repair: wanted }: RepairCommand,
  { dependencies, restedAt }: { readonly dependencies: Dependencies; readonly restedAt: number },
): Outcome<{ kind: 'repair' }> {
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
    case 'name':
      if (record === undefined) dependencies.key('name', id);
      else view.endpoints.writeName(id, record?.endpointId ?? null);
  }
  return accept({ kind: 'repair' });
}
