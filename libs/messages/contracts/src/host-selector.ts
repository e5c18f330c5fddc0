// Decides which hosts' container engines may use a network.

import { hostLabel } from '@skein/share';
import type { HostRecord, NetworkRecord } from './state';

/** Label of a network that selects hosts: `key=value` or `key`, separated by commas. All must match. */
export const hostsLabel = 'hosts';

export function isChosen(
  { labels }: Pick<NetworkRecord, 'labels'>,
  host: Pick<HostRecord, 'labels' | 'trustedLabels'>,
): boolean {
  const selector = labels[hostsLabel];
  if (selector === undefined) return true;
  return selector.split(',').every((part) => {
    const [key = '', ...value] = part.trim().split('=');
    const found = hostLabel(host, key);
    return found !== undefined && (value.length === 0 || found === value.join('='));
  });
}
