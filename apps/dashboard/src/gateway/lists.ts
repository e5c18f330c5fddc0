// Reads complete lists from the gateway, page by page, up to the number of items that a browser can show.

import { undefinedIf, type EndpointView, type HistoryEvent } from '@skein/contracts';
import type { GatewayClient, NetworkUsage } from '@skein/gateway-client';
import type { Snapshot } from '../model/world';

export const maxEndpoints = 20_000;
export const maxEvents = 20_000;
export const maxHolders = 20_000;
const pageSize = 1_000;

export const readHosts = (client: GatewayClient) => client.listUpTo(Infinity, '/v1/hosts', 'hosts');

export const readNetworks = (client: GatewayClient) =>
  client.listUpTo(Infinity, '/v1/networks', 'networks');

/** A network that was deleted in the meantime has none. An event reports its end. */
export async function readEndpoints(client: GatewayClient, network: string) {
  const path = '/v1/networks/{network}/endpoints';
  const listing = client.listUpTo(maxEndpoints, path, 'endpoints', { network });
  return (await listing.catch(undefinedIf('network_not_found')))?.items ?? [];
}

export async function readSnapshot(client: GatewayClient): Promise<Snapshot> {
  const [hosts, networks] = await Promise.all([readHosts(client), readNetworks(client)]);
  const endpoints: EndpointView[] = [];
  for (const { id } of networks.items) {
    if (endpoints.length >= maxEndpoints) break;
    endpoints.push(...(await readEndpoints(client, id)));
  }
  return {
    revision: Math.min(hosts.revision, networks.revision),
    hosts: hosts.items,
    networks: networks.items,
    endpoints,
  };
}

/** All events up to now, oldest first. `isWhole` is false if there are more than `maxEvents`. */
export async function readEvents(
  client: GatewayClient,
): Promise<{ events: HistoryEvent[]; isWhole: boolean }> {
  const events: HistoryEvent[] = [];
  let from = 1;
  while (events.length < maxEvents) {
    const page = await client.get('/v1/events', { from, limit: pageSize });
    // The last revision of a full page may continue on the next page, which therefore starts with it.
    const isLast = page.events.length < pageSize;
    const last = page.events.at(-1)?.revision ?? from;
    const whole = isLast ? page.events : page.events.filter(({ revision }) => revision < last);
    events.push(...(whole.length === 0 ? page.events : whole));
    if (isLast) return { events, isWhole: true };
    from = whole.length === 0 ? last + 1 : last;
  }
  return { events, isWhole: false };
}

export type Addresses = Pick<NetworkUsage, 'holders' | 'subnets'>;

export async function readAddresses(client: GatewayClient, network: string): Promise<Addresses> {
  const path = '/v1/networks/{network}/addresses';
  const { subnets } = await client.get(path, { network, limit: 1 });
  const { items } = await client.listUpTo(maxHolders, path, 'holders', { network });
  return { subnets, holders: items };
}
