// The frames that a port of a network may send: only with the MAC and the addresses of its endpoint. Independent of
// the firewall; an adapter creates the rules.

import { formatAddress, address as parsed } from '@skein/ip';

/** The source addresses that one port may use. */
export interface Source {
  readonly port: string;
  readonly mac: string;
  /** Canonical text, without prefix length. */
  readonly addresses: readonly string[];
}

/**
 * Used before an interface has an address: for duplicate address detection and multicast group membership (RFC 4862,
 * RFC 3810).
 */
const unspecified = '::';

/**
 * `addresses` in canonical form, without prefix length. If one is IPv6, also allows the addresses that the kernel uses
 * by itself.
 */
export function sourceOf(port: string, mac: string, addresses: readonly string[]): Source {
  const hasIpv6 = addresses.some((text) => text.includes(':'));
  return {
    port,
    mac,
    addresses: hasIpv6 ? [...addresses, linkLocal(mac), unspecified] : addresses,
  };
}

/** Whether both allow the same, in any order of addresses. */
export function isSameSource(one: Source, other: Source): boolean {
  const text = ({ port, mac, addresses }: Source) => [port, mac, ...addresses.toSorted()].join(' ');
  return text(one) === text(other);
}

/** The link-local address that the kernel derives from the MAC (RFC 4291, appendix A). */
function linkLocal(mac: string): string {
  const [first = '00', ...rest] = mac.split(':');
  const flipped = (Number.parseInt(first, 16) ^ 0x02).toString(16).padStart(2, '0');
  const [b = '', c = '', d = '', e = '', f = ''] = rest;
  return formatAddress(parsed(`fe80::${flipped}${b}:${c}ff:fe${d}:${e}${f}`));
}
