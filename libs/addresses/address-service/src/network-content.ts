// Reads the records that belong to a network.

import { keys } from '@skein/contracts';
import type { NetworkContent } from '@skein/ipam';
import { readAll, type CallOptions, type Store } from '@skein/store-client';

export async function readNetworkContent(
  store: Store,
  { networkId, revision }: { readonly networkId: string; readonly revision: number },
  options: CallOptions,
): Promise<Omit<NetworkContent, 'network' | 'networkRevision'>> {
  const read = async (prefix: string) => (await readAll(store, { prefix, revision }, options)).kvs;
  const [addresses, macs, endpoints, services, detachments] = await Promise.all([
    read(keys.addresses(networkId)),
    read(keys.macs(networkId)),
    read(keys.endpoints(networkId)),
    read(keys.services(networkId)),
    read(keys.detachments(networkId)),
  ]);
  return { addresses, macs, endpoints, services, detachments };
}
