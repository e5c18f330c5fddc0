// Reads complete lists from the gateway, page by page, up to the number of items that a browser can show.

import { undefinedIf } from '@skein/contracts';
import type { GatewayClient, NetworkUsage } from '@skein/gateway-client';
import type { Endpoint, Snapshot } from '../model/world';

const maxEndpoints = 50_000;
const maxHolders = 20_000;

export const readHosts = (client: GatewayClient) => client.listUpTo(Infinity, '/v1/hosts', 'hosts');

export const readNetworks = (client: GatewayClient) =>
  client.listUpTo(Infinity, '/v1/networks', 'networks');

/** `networks`: the only ones that the token has. Some of them may not exist. */
export async function readEndpoints(
  client: GatewayClient,
  networks: readonly string[] | undefined,
) {
  const endpoints: Endpoint[] = [];
  let revision = Infinity;
  for (const network of networks ?? [undefined]) {
    let cursor: string | undefined;
    do {
      const reading = client.get('/v1/endpoints', { network, cursor });
      const page = await reading.catch(undefinedIf('network_not_found'));
      endpoints.push(...(page?.endpoints ?? []));
      revision = Math.min(revision, page?.revision ?? Infinity);
      cursor = page?.cursor;
    } while (cursor !== undefined && endpoints.length < maxEndpoints);
  }
  return { endpoints, revision };
}

export async function readSnapshot(
  client: GatewayClient,
  own: readonly string[] | undefined,
): Promise<Snapshot> {
  const [hosts, networks, { endpoints, revision }] = await Promise.all([
    readHosts(client),
    readNetworks(client),
    readEndpoints(client, own),
  ]);
  return {
    revision: Math.min(hosts.revision, networks.revision, revision),
    hosts: hosts.items,
    networks: networks.items,
    endpoints,
  };
}

export type Addresses = Pick<NetworkUsage, 'holders' | 'subnets'>;

export async function readAddresses(client: GatewayClient, network: string): Promise<Addresses> {
  const path = '/v1/networks/{network}/addresses';
  const { subnets } = await client.get(path, { network, limit: 1 });
  const { items } = await client.listUpTo(maxHolders, path, 'holders', { network });
  return { subnets, holders: items };
}
