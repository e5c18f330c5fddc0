// Applies the agent's changes to the names of one network.

import type { ShareEndpoint } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { ownedNamesOf, Zone, type NamedService } from '@skein/names';
import type { KnownNetwork } from './domains/host-domains';
import type { FormerNames } from './former-names';
import type { ListChange, NamedRecord } from './resolver-protocol';

export function changeNames(
  entry: KnownNetwork,
  { put, removed }: ListChange<ShareEndpoint>,
  formerNames: FormerNames,
): void {
  const { endpoints } = entry;
  for (const endpoint of put) {
    const known = endpoints.get(endpoint.id);
    if (known !== undefined) formerNames.note(known, endpoint);
  }
  // Only the endpoints of containers have a use.
  for (const ended of removed === 'others' ? [] : removed.map((id) => endpoints.get(id)))
    if (ended?.use) entry.zone.stopped.noteEnded(ownedNamesOf(ended), systemTime.monotonicMs());
  if (removed === 'others') {
    endpoints.clear();
    entry.isWhole = true;
    const { services, records, stopped } = entry.zone;
    entry.zone = new Zone<ShareEndpoint>(entry.network, [], services, records, stopped);
  }
  for (const id of removed === 'others' ? [] : [...removed, ...put.map((each) => each.id)]) {
    const known = endpoints.get(id);
    if (known !== undefined) entry.zone.remove(known);
    endpoints.delete(id);
  }
  for (const endpoint of put) {
    endpoints.set(endpoint.id, endpoint);
    entry.zone.add(endpoint);
  }
}

export function changeServices(
  zone: KnownNetwork['zone'],
  { put, removed }: ListChange<NamedService>,
): void {
  const gone = removed === 'others' ? [...zone.services].map(({ name }) => name) : removed;
  for (const name of gone) zone.removeService(name);
  for (const service of put) zone.putService(service);
}

export function changeRecords(
  { records }: KnownNetwork['zone'],
  { put, removed }: ListChange<NamedRecord>,
): void {
  if (removed === 'others') records.clear();
  else for (const name of removed) records.delete(name);
  for (const [name, targets] of put) records.set(name, targets);
}
