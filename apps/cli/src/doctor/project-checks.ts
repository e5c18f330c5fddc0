// The checks of `skein doctor` for what a Compose file or a container asks for, and does not get.

import {
  keys,
  type EndpointView,
  type HostView,
  type NetworkView,
  type ServiceView,
} from '@skein/contracts';
import {
  composeWarnings,
  declaredOptionsSchema,
  hostnameWarnings,
  ignoredOptionWarnings,
  isEnding,
  placedNameOf,
  removedOptionWarnings,
  shortIdOf,
  unreadyRemedy,
} from '@skein/share';
import type { Api } from '../client/api';
import { finding, type Finding } from './finding';

const warning = (network: string, detail: string) =>
  finding(`network ${network}`, 'warning', detail);

/** Most databases pass their first health check within this time. */
const longUnreadyMs = 120_000;
/** A replica that is recreated, or whose host reboots, is usually back within this time. */
const longAloneMs = 120_000;

const minutesOf = (durationMs: number): number => Math.floor(durationMs / 60_000);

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

/** Names each container that runs again beside the one that has replaced it. */
export function returnedFindings(
  network: string,
  endpoints: readonly EndpointView[],
  upHosts: readonly Pick<HostView, 'id' | 'name' | 'replacedContainers'>[],
): Finding[] {
  const hosts = new Map(upHosts.map((host) => [host.id, host]));
  const running = endpoints.filter((endpoint) => hosts.has(endpoint.host) && !isEnding(endpoint));
  return running.flatMap((endpoint) => {
    const host = hosts.get(endpoint.host);
    const id = shortIdOf(endpoint);
    if (host?.replacedContainers?.includes(id) !== true) return [];
    const name = placedNameOf(endpoint);
    const copy = running.find((other) => other.host !== host.id && placedNameOf(other) === name);
    if (copy === undefined) return [];
    const runtime = endpoint.container?.runtime;
    const command = runtime === 'cni' ? '' : `: run \`${runtime} rm -f ${id}\` on ${host.name}`;
    const state = `Container ${endpoint.shared?.name ?? endpoint.name} runs again on ${host.name}. While that host was down, another ${name} was started on ${hosts.get(copy.host)?.name}, so the name leads to both`;
    const remedy = `If that one has replaced it, remove the old one${command}. If both are meant to run, recreate the old one to end this warning`;
    return warning(network, `${state}. ${remedy}`);
  });
}

/** Lists the services only if one of them can be unready, or can have an automatic address. */
export async function serviceFindings(
  api: Api,
  network: NetworkView,
  endpoints: readonly EndpointView[],
): Promise<Finding[]> {
  const isAuto = network.services === 'auto';
  if (!endpoints.some(({ unready, checks }) => isAuto || (unready ?? checks))) return [];
  const services = await api.list('/v1/networks/{network}/services', 'services', {
    network: network.id,
  });
  return [...unreadyFindings(network, services), ...aloneFindings(network.name, services)];
}

/** Names each service with one container and an address that `--services auto` has left it. */
export function aloneFindings(network: string, services: readonly ServiceView[]): Finding[] {
  return services.flatMap(({ name, aloneForMs = 0, resolvesTo }) => {
    if (aloneForMs < longAloneMs || resolvesTo !== undefined) return [];
    const update = `skein service update ${network} ${name}`;
    const state = `Service ${name} has had one container for ${minutesOf(aloneForMs)} minutes, but its name still resolves to the service address that it got when it had several`;
    const remedy = `If it is a member of a cluster, run \`${update} --no-address\`. To keep the address, run \`${update} --address\``;
    return warning(network, `${state}. ${remedy}`);
  });
}

export function unreadyFindings(
  network: Pick<NetworkView, 'name' | 'services'>,
  services: readonly ServiceView[],
): Finding[] {
  return services.flatMap((service) => {
    const { name, unreadyForMs = 0, resolvesTo, live } = service;
    if (unreadyForMs < longUnreadyMs) return [];
    const state = `All running backends of service ${name} have been unready for ${minutesOf(unreadyForMs)} minutes`;
    const isReached = resolvesTo !== undefined || live > 0;
    const detail = isReached
      ? `${state}. Its name still ${resolvesTo ? 'resolves' : 'leads'} to its container: look at the container's health check and log`
      : `${state}, so clients cannot reach it by its name. ${unreadyRemedy(network, service)}`;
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
