// An IPv4 or IPv6 address as a family and a number. Parsing is strict (no leading zeros, no zone, nothing after the
// address), and formatting always gives the canonical form. Prefixes are in cidr.ts.

import { formatIpv4, parseIpv4 } from './ipv4';
import { formatIpv6, parseIpv6 } from './ipv6';
import { parsed, refused, required, type Parsed } from './parsed';

export type Family = 4 | 6;

export interface Address {
  readonly family: Family;
  /** 0 … 2^32-1 or 2^128-1. */
  readonly value: bigint;
}

export function familyBits(family: Family): 32 | 128 {
  return family === 4 ? 32 : 128;
}

export function makeAddress(family: Family, value: bigint): Address {
  if (value < 0n || value >> BigInt(familyBits(family)) !== 0n) {
    throw new Error(`${value} is not an IPv${family} address`);
  }
  return { family, value };
}

export function parseAddress(text: string): Parsed<Address> {
  if (text === '') return refused('empty', 'an address is missing');
  const result = text.includes(':') ? parseIpv6(text) : parseIpv4(text);
  if (!result.ok) return result;
  return parsed({ family: text.includes(':') ? 6 : 4, value: result.value });
}

/** Parses text that was validated before. Throws on any other. */
export function address(text: string): Address {
  return required(parseAddress(text));
}

/** Dotted decimal for IPv4, RFC 5952 for IPv6. */
export function formatAddress({ family, value }: Address): string {
  return family === 4 ? formatIpv4(value) : formatIpv6(value);
}

/** Sorts by family, then by number. Returns a negative number, zero or a positive one. */
export function compareAddresses(a: Address, b: Address): number {
  if (a.family !== b.family) return a.family - b.family;
  return a.value < b.value ? -1 : a.value > b.value ? 1 : 0;
}

export function sameAddress(a: Address, b: Address): boolean {
  return a.family === b.family && a.value === b.value;
}

/** Text of fixed width for each family, which sorts in the order of addresses: `4-0a000005`, `6-20010db8…`. */
export function sortableAddress({ family, value }: Address): string {
  return `${family}-${value.toString(16).padStart(familyBits(family) / 4, '0')}`;
}

/** Parses the result of `sortableAddress`. Throws on any other text. */
export function addressFromSortable(text: string): Address {
  if (!/^(4-[0-9a-f]{8}|6-[0-9a-f]{32})$/.test(text)) {
    throw new Error(`'${text}' is not a sortable address`);
  }
  return { family: text.startsWith('4') ? 4 : 6, value: BigInt(`0x${text.slice(2)}`) };
}

/** 4 or 16 bytes, in network order. */
export function addressBytes({ family, value }: Address): Uint8Array {
  const bytes = new Uint8Array(familyBits(family) / 8);
  let rest = value;
  for (let index = bytes.length - 1; index >= 0; index -= 1) {
    bytes[index] = Number(rest & 0xffn);
    rest >>= 8n;
  }
  return bytes;
}

/** The DNS name of the PTR record, without the final dot (RFC 1035 §3.5, RFC 3596 §2.5). */
export function reverseName(of: Address): string {
  if (of.family === 4) return `${[...addressBytes(of)].reverse().join('.')}.in-addr.arpa`;
  const digits = of.value.toString(16).padStart(32, '0');
  return `${[...digits].reverse().join('.')}.ip6.arpa`;
}

/** Converts 4 or 16 bytes in network order. Throws on any other length. */
export function addressFromBytes(bytes: Uint8Array): Address {
  if (bytes.length !== 4 && bytes.length !== 16) throw new Error(`${bytes.length} bytes`);
  let value = 0n;
  for (const byte of bytes) value = (value << 8n) | BigInt(byte);
  return { family: bytes.length === 4 ? 4 : 6, value };
}
