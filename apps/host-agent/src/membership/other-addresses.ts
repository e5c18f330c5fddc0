// The addresses at which hosts of other sites may reach this one besides its VTEP.

import { networkInterfaces } from 'node:os';
import { address, formatAddress } from '@skein/ip';
import { crossesInternet } from '@skein/share';

/**
 * Returns the public addresses of the other family. A private one would lead nowhere from outside.
 */
export function otherAddresses(vtep: string): string[] {
  const own = formatAddress(address(vtep));
  const link = Object.values(networkInterfaces()).find((all) =>
    all?.some((found) => found.address === own),
  );
  return (link ?? [])
    .map((found) => found.address)
    .filter((other) => other.includes(':') !== own.includes(':') && crossesInternet(other))
    .sort();
}
