// The checks of `skein doctor` for what a Compose file or a container asks for, and does not get.

import { keys, type EndpointView, type NetworkView, type ServiceView } from '@skein/contracts';
import {
  composeWarnings,
  declaredOptionsSchema,
  hostnameWarnings,
  ignoredOptionWarnings,
  removedOptionWarnings,
  unreadyRemedy,
} from '@skein/share';
import type { Api } from '../client/api';
import { finding, type Finding } from './finding';

const warning = (network: string, detail: string) =>
  finding(`network ${network}`, 'warning', detail);

/** Most databases pass their first health check within this time. */
const longUnreadyMs = 120_000;

export function containerFindings(
  network: string,
  endpoints: readonly EndpointView[],
  upHosts: ReadonlySet<string>,
): Finding[] {
  const twice = hostnameWarnings(endpoints.filter(({ host }) => upHosts.has(host)));
  const ignored = endpoints.flatMap(({ name, shared, host, labels }) =>
    ignoredOptionWarnings(`${shared?.name ?? name} on ${host}`, labels),
  );
  return [...composeWarnings(endpoints), ...twice, ...ignored].map((detail) =>
    warning(network, detail),
  );
}

export function unreadyFindings(
  network: Pick<NetworkView, 'name' | 'services'>,
  services: readonly ServiceView[],
): Finding[] {
  return services.flatMap((service) => {
    const { name, unreadyForMs = 0, resolvesTo } = service;
    if (unreadyForMs < longUnreadyMs) return [];
    const state = `All running backends of service ${name} have been unready for ${Math.floor(unreadyForMs / 60_000)} minutes`;
    const detail =
      resolvesTo === undefined
        ? `${state}, so clients cannot reach it by its name. ${unreadyRemedy(network, service)}`
        : `${state}. Its name still resolves to its container: look at the container's health check and log`;
    return warning(network.name, detail);
  });
}

export async function removedOptionFindings(
  api: Api,
  networks: readonly NetworkView[],
): Promise<Finding[]> {
  const kvs = await api.list('/v1/kv', 'kvs', { prefix: keys.allDeclaredOptions });
  if (kvs.length === 0) return [];
  const defaults = await api.get('/v1/cluster/defaults');
  return kvs.flatMap(({ key, value }) => {
    const host = key.slice(keys.allDeclaredOptions.length);
    const declared = declaredOptionsSchema.parse(JSON.parse(value));
    return networks.flatMap((network) => {
      const own = declared[network.id];
      const details = own === undefined ? [] : removedOptionWarnings(host, own, network, defaults);
      return details.map((detail) => warning(network.name, detail));
    });
  });
}
