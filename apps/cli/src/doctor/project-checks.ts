// The checks of `skein doctor` for what a Compose file or a container asks for, and does not get.

import { keys, type EndpointView, type NetworkView } from '@skein/contracts';
import {
  composeWarnings,
  declaredOptionsSchema,
  ignoredOptionWarnings,
  removedOptionWarnings,
} from '@skein/share';
import type { Api } from '../client/api';
import { finding, type Finding } from './finding';

const warning = (network: string, detail: string) =>
  finding(`network ${network}`, 'warning', detail);

export function containerFindings(network: string, endpoints: readonly EndpointView[]): Finding[] {
  const ignored = endpoints.flatMap(({ name, shared, host, labels }) =>
    ignoredOptionWarnings(`${shared?.name ?? name} on ${host}`, labels),
  );
  return [...composeWarnings(endpoints), ...ignored].map((detail) => warning(network, detail));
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
