// Which hosts need the feature `routing` for an endpoint. Any host of a network may look for the holder of a floating address.

import { featureMissing, featuresOf, needOf, type EndpointRecord } from '@skein/contracts';
import { floatingAddressesOf, withAddresses } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

/** Throws `feature_missing`. */
export function demandRouting(
  { state }: FreshView,
  network: NetworkEntry,
  endpoint: Pick<EndpointRecord, 'host' | 'allowedAddresses'>,
  field: string,
): void {
  const hasFloating = state.sharedNetwork(network.id)?.hasFloatingAddresses === true;
  if (endpoint.allowedAddresses === undefined && !hasFloating) return;
  const isFloating = floatingAddressesOf(endpoint).length > 0;
  const ids = new Set([
    endpoint.host,
    ...(isFloating ? state.hostsOf(network.id).ids(withAddresses) : []),
  ]);
  const hosts = [...ids].flatMap((id) => state.host(id) ?? []);
  const lacking = hosts.filter((host) => !featuresOf(host).includes('routing'));
  if (lacking.length > 0) throw featureMissing(network, needOf('routing'), lacking, field);
}
