// The warning for a change of `--services` that takes service addresses away.

import type { EndpointView, ServiceView } from '@skein/contracts';
import { needsAddresses, type HostOptions } from '@skein/share';
import type { Session } from '../framework/session';
import { listed } from '../output/texts';

type Mode = HostOptions['services'];

/** Returns no warning if every service keeps its address. Call it before the change. */
export async function lostAddressWarnings(
  api: Session['api'],
  network: string,
  mode: Mode,
): Promise<string[]> {
  if (mode === undefined || mode === 'vip') return [];
  const { name, services: present = 'dns' } = await api.get('/v1/networks/{network}', { network });
  if (present === 'dns' || present === mode) return [];
  const services = await api.list('/v1/networks/{network}/services', 'services', { network });
  const endpoints = await api.list('/v1/networks/{network}/endpoints', 'endpoints', { network });
  const byId = new Map(endpoints.map((endpoint) => [endpoint.id, endpoint]));
  const losing = services
    .filter((service) => (service.addresses ?? []).length > 0 && !keepsAddress(service, mode, byId))
    .map((service) => service.name);
  if (losing.length === 0) return [];
  return [
    `With --services ${mode}, these services of ${name} lose their addresses: ${listed(losing)}. Connections to those addresses end, and clients must look the names up again`,
  ];
}

function keepsAddress(
  { name, options, backends }: ServiceView,
  mode: Mode,
  endpoints: ReadonlyMap<string, EndpointView>,
): boolean {
  return needsAddresses(mode, {
    name,
    record: { options },
    bearers: () => backends.flatMap(({ endpointId }) => endpoints.get(endpointId) ?? []),
    isHostDown: (id) => backends.some(({ host, reason }) => host === id && reason === 'host_down'),
  });
}
