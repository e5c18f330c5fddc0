// Reads the hosts of a network from the store. The registry keeps the same set in its memory.

import {
  keys,
  type DetachmentRecord,
  type EndpointRecord,
  type HostRecord,
  type NetworkRecord,
  type PortsRecord,
} from '@skein/contracts';
import {
  acceptedPorts,
  egressHostsOf,
  NetworkHosts,
  reasonOfAttached,
  reasonOfKept,
} from '@skein/share';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';

interface AtRevision {
  readonly network: NetworkRecord;
  /** All hosts of the cluster. */
  readonly hosts: readonly HostRecord[];
  readonly revision: number;
}

/** Also returns the prefixes of the records that can make another host one of them. */
export async function readNetworkHosts(
  store: Store,
  { network, hosts, revision }: AtRevision,
  options: CallOptions,
): Promise<{ readonly found: NetworkHosts; readonly prefixes: readonly string[] }> {
  const prefixes: string[] = [];
  const read = async <Value>(prefix: string): Promise<Value[]> => {
    prefixes.push(prefix);
    const { kvs } = await readAll(store, { prefix, revision }, options);
    return kvs.map((kv) => parseValue<Value>(kv));
  };
  const [endpoints, detachments, published] = await Promise.all([
    read<EndpointRecord>(keys.endpoints(network.id)),
    read<DetachmentRecord>(keys.detachments(network.id)),
    read<PortsRecord>(keys.ports(network.id, '')),
  ]);
  const found = new NetworkHosts();
  for (const endpoint of endpoints) found.change(endpoint.host, reasonOfAttached(endpoint), 1);
  for (const { host, kept } of detachments)
    if (host !== undefined) found.change(host, kept ? reasonOfKept(kept) : 'detached', 1);
  const ports = published.flatMap((record) => record.ports);
  for (const host of hosts)
    if (acceptedPorts(ports, host, network).length > 0) found.change(host.id, 'ports', 1);
  for (const id of egressHostsOf(network)) found.change(id, 'egress', 1);
  return { found, prefixes };
}
