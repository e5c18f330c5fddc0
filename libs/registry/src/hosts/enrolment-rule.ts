// Decides which networks a host's container engine may use: attachable ones whose label `hosts` matches the host's labels. Pure.

import type { EnrolledNetwork, HostRecord, NetworkRecord } from '@skein/contracts';
import { sharedOptionsOf } from '@skein/share';

/** Label of a network that selects hosts: `key=value` or `key`, separated by commas. All must match. */
export const hostsLabel = 'hosts';

export function isChosen(
  { labels }: Pick<NetworkRecord, 'labels'>,
  host: Pick<HostRecord, 'labels'>,
): boolean {
  const selector = labels[hostsLabel];
  if (selector === undefined) return true;
  return selector.split(',').every((part) => {
    const [key = '', ...value] = part.trim().split('=');
    const found = host.labels[key];
    return found !== undefined && (value.length === 0 || found === value.join('='));
  });
}

export function enrolledNetwork(network: NetworkRecord): EnrolledNetwork {
  const { id, name, subnets, internal, labels } = network;
  return { id, name, subnets, internal, labels, ...sharedOptionsOf(network) };
}
