// Converts a repair to a command for the network's actor, because only the actor writes the network's records.

import { parseStateKey, type NetworkCommand } from '@skein/contracts';
import type { Finding, Repair } from './finding';

/**
 * Undefined if the record belongs to no actor: indices of all networks, and records of a network that does not exist.
 */
export function commandOf(
  { kind }: Finding,
  { compare, success, releases, settles }: Repair,
  cause: NetworkCommand['cause'],
): NetworkCommand | undefined {
  const conditions = compare.map(({ key, value }) => ({ key, revision: Number(value) }));
  const common = { conditions, cause };
  if (releases !== undefined) return { kind: 'release', endpointIds: [releases], ...common };
  if (settles !== undefined)
    return { kind: 'repair', repair: { of: 'service', id: settles }, ...common };
  const [write] = success;
  if (kind === 'record_of_missing_network' || write === undefined) return undefined;
  const record = write.type === 'put' ? JSON.parse(write.value) : null;
  const place = parseStateKey(write.key);
  switch (place.kind) {
    case 'address':
      return { kind: 'repair', repair: { of: 'address', id: place.sortable, record }, ...common };
    case 'mac':
      return { kind: 'repair', repair: { of: 'mac', id: place.mac, record }, ...common };
    case 'endpointName':
      return { kind: 'repair', repair: { of: 'name', id: place.name, record }, ...common };
    default:
      return undefined;
  }
}
