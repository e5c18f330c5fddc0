// Addresses in the canonical text in which the kernel's objects are compared.

import { address, addressBytes, addressFromBytes, formatAddress, withoutPrefix } from '@skein/ip';

/** IPv4 addresses have only one textual form, so most need no parsing. */
export function canonical(text: string): string {
  return isIpv6(text) ? formatAddress(address(text)) : text;
}

export const isIpv6 = (text: string): boolean => text.includes(':');

/** Takes an address with its prefix length, and returns only the address. */
export function canonicalAddress(text: string): string {
  return canonical(withoutPrefix(text));
}

export function withPrefixLength(text: string): string {
  return `${canonicalAddress(text)}${text.slice(text.indexOf('/'))}`;
}

/** Its bytes in hexadecimal. */
export function hexOf(text: string): string {
  const bytes = [...addressBytes(address(text))];
  return bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** The reverse of `hexOf`. */
export function addressOfHex(hex: string): string {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  return formatAddress(addressFromBytes(bytes));
}
