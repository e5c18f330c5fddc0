// When a worker, or a manager with a DNS name, follows a new address, as after DHCP. Pure.
//
// Only on the interface that had the old one. Another interface may lead to the internet, and another MAC address may be that of a clone,
// which would take over the identity of its original.

import type { HostDescription } from './host-description';

/** An address on an interface that is up. */
export type Link = NonNullable<HostDescription['link']>;

const noMac = '00:00:00:00:00:00';

export function followAddress(described: HostDescription, links: readonly Link[]): HostDescription {
  const { link: noted, ...host } = described;
  // An operator who has set another address may have chosen another interface.
  const own =
    noted?.address === host.address ? noted : links.find(({ address }) => address === host.address);
  if (own === undefined || own.mac === noMac) return host;
  const [first, ...others] = links.filter(
    ({ device, mac, address }) =>
      device === own.device &&
      mac === own.mac &&
      address.includes(':') === host.address.includes(':'),
  );
  if (links.some(({ address }) => address === host.address)) {
    // If the address goes, one that was beside it is not its successor.
    return others.length > 0 ? host : { ...host, link: own };
  }
  if (first === undefined || others.length > 0) return described;
  return { ...host, address: first.address, link: first };
}
