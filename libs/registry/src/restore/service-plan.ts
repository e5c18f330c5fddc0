// Compares the addresses of the services in a restored store with those that the hosts balance, and plans the changes that make the store
// agree. Pure.

import type { ReportedService, ServiceRecord } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { floatingAddressesOf } from '@skein/share';
import type { HostReport } from './merge-plan';

export type PlannedService = Pick<ReportedService, 'networkId' | 'name' | 'addresses'>;

export interface ServicePlan {
  /** Stored services with the addresses that they keep. The others are in use elsewhere. */
  readonly trimmed: readonly PlannedService[];
  /** Services that have other addresses on the hosts than in the store, or that the store lacks. */
  readonly moved: readonly PlannedService[];
}

/**
 * A host that was cut off may report an outdated service. So a running container keeps its address in any case, and otherwise the most
 * hosts decide.
 */
export function planServices(
  stored: readonly ServiceRecord[],
  reports: ReadonlyMap<string, HostReport>,
): ServicePlan {
  const used = new Set<string>();
  const votes = new Map<string, { service: PlannedService; hosts: number }>();
  for (const { endpoints = [], services } of reports.values()) {
    for (const endpoint of endpoints) {
      for (const text of [...endpoint.addresses, ...floatingAddressesOf(endpoint)])
        used.add(`${endpoint.networkId} ${withoutPrefix(text)}`);
    }
    for (const { networkId, name, addresses } of services) {
      const key = `${networkId}/${name} ${addresses.join()}`;
      const hosts = (votes.get(key)?.hosts ?? 0) + 1;
      votes.set(key, { service: { networkId, name, addresses }, hosts });
    }
  }
  const running = new Map<string, PlannedService>();
  for (const { service } of [...votes.values()].sort((a, b) => b.hosts - a.hosts)) {
    const addresses = unused(service, used);
    if (running.has(idOf(service)) || addresses.length === 0) continue;
    running.set(idOf(service), { ...service, addresses });
    for (const text of addresses) used.add(`${service.networkId} ${text}`);
  }
  const trimmed: PlannedService[] = [];
  for (const { networkId, name, addresses = [] } of stored) {
    const service = { networkId, name, addresses };
    if (running.get(idOf(service))?.addresses.join() === addresses.join()) {
      running.delete(idOf(service));
      continue;
    }
    const kept = unused(service, used);
    if (kept.length < addresses.length) trimmed.push({ ...service, addresses: kept });
  }
  return { trimmed, moved: [...running.values()] };
}

function idOf({ networkId, name }: PlannedService): string {
  return `${networkId}/${name}`;
}

function unused({ networkId, addresses }: PlannedService, used: ReadonlySet<string>): string[] {
  return addresses.filter((text) => !used.has(`${networkId} ${text}`));
}
