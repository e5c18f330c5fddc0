// Addresses in the canonical text in which the kernel's objects are compared.

import { address, addressBytes, addressFromBytes, formatAddress } from '@skein/ip';

/** IPv4 addresses have only one textual form, so most need no parsing. */
export function canonical(text: string): string {
  return isIpv6(text) ? formatAddress(address(text)) : text;
}

export const isIpv6 = (text: string): boolean => text.includes(':');

/** Without its prefix length. */
export function bareAddress(text: string): string {
  return canonical(text.slice(0, text.indexOf('/')));
}

export function withPrefixLength(text: string): string {
  return `${bareAddress(text)}${text.slice(text.indexOf('/'))}`;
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
