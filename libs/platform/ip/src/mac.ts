// MAC addresses in canonical form. Those that Skein creates are locally administered and derived from the IP address,
// so that neighbor entries are easy to read.

import { addressBytes, type Address } from './address';
import { parsed, refused, required, type Parsed } from './parsed';

declare const brand: unique symbol;
/** Unicast, lower case, six pairs with colons: `02:42:0a:00:00:05`. */
export type Mac = string & { readonly [brand]: 'mac' };

export function parseMac(text: string): Parsed<Mac> {
  if (!/^[0-9a-fA-F]{2}([:-][0-9a-fA-F]{2}){5}$/.test(text)) {
    return refused('not_a_mac', `'${text}' is not a MAC address, as in 02:42:0a:00:00:05`);
  }
  if ((Number.parseInt(text.slice(0, 2), 16) & 1) === 1) {
    return refused('mac_multicast', `'${text}' is a group address`);
  }
  return parsed(text.toLowerCase().replaceAll('-', ':') as Mac);
}

/** Parses text that was validated before. Throws on any other. */
export function mac(text: string): Mac {
  return required(parseMac(text));
}

/** `02:42` and the four bytes of the address, as in Docker. Unique wherever the address is. */
export function macFromIpv4(of: Address): Mac {
  if (of.family !== 4) throw new Error('expected an IPv4 address');
  return macOf('02:42', of.value);
}

/** `start` has two bytes, and `rest` the other four. */
function macOf(start: string, rest: number | bigint): Mac {
  const digits = rest.toString(16).padStart(8, '0');
  const pair = (at: number): string => digits.slice(at, at + 2);
  return `${start}:${pair(0)}:${pair(2)}:${pair(4)}:${pair(6)}` as Mac;
}

/**
 * The MAC address derived from an IP address. IPv6 does not fit, so it gets `02:43` and a 32-bit digest of address and
 * `attempt`. If the result is in use, try the next attempt.
 */
export function macFromAddress(of: Address, attempt = 0): Mac {
  if (of.family === 4 && attempt === 0) return macFromIpv4(of);
  const digest = fnv1a32([...addressBytes(of), attempt & 0xff, (attempt >> 8) & 0xff]);
  return macOf('02:43', digest);
}

function fnv1a32(bytes: readonly number[]): number {
  let hash = 0x811c9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash >>> 0;
}
