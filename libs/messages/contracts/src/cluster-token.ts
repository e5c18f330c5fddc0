// The token of `skein join`: a join token with the addresses of the managers and the fingerprint of the cluster's root certificate.
// It is one word in base32, so a double click selects it, and its letter case does not matter. Pure.

import { crc32, plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { addressBytes, addressFromBytes, formatAddress, parseAddress } from '@skein/ip';
import { dnsNameSchema } from './enrolment';
import { joinTokenPattern } from './joining';

export interface ClusterToken {
  /** IP addresses or DNS names. */
  readonly addresses: readonly string[];
  /** Of the gateways. */
  readonly port: number;
  /** SHA-256 of the root certificate, in hexadecimal. */
  readonly fingerprint: string;
  /** As the agent sends it: `skein-join-…`, with a secret of whole bytes. */
  readonly joinToken: string;
}

const prefix = 'skein1-';
const alphabet = 'abcdefghijklmnopqrstuvwxyz234567';
const checksumBytes = 4;
/** One manager that answers is enough. */
const maxAddresses = 5;
/** More than a token with that many DNS names has. */
const maxLetters = 2_400;
/** Of IPv4 and IPv6 addresses. */
const addressLengths = [4, 16];

/** Each field follows its length: port, fingerprint, id, secret, then the addresses. A checksum is last. */
export function formatClusterToken(token: ClusterToken): string {
  const [, id = '', secret = ''] = joinTokenPattern.exec(token.joinToken) ?? [];
  const fields = [
    [token.port >> 8, token.port & 255],
    (token.fingerprint.match(/../g) ?? []).map((pair) => parseInt(pair, 16)),
    codesOf(id),
    codesOf(atob(secret.replaceAll('-', '+').replaceAll('_', '/'))),
    ...token.addresses.slice(0, maxAddresses).map(bytesOf),
  ];
  const body = fields.flatMap((field) => [field.length, ...field]);
  const digits = regroup([...body, ...checksumOf(body)], 8, 5);
  return prefix + digits.map((digit) => alphabet[digit]).join('');
}

/** Also takes the whole line `skein join …`, and a token that a terminal or a mail has wrapped. Throws `join_token_malformed`. */
export function parseClusterToken(given: string): ClusterToken {
  const text = plainValue(plainValue(given).replace(/^.*\bskein join\s|--manager/gis, ''));
  if (joinTokenPattern.test(text)) {
    throw malformed(
      "This token is for 'skein agent install'",
      "Use the one that begins with skein1-. Only clusters made by 'skein init' have such tokens.",
    );
  }
  const word = text.replace(/\s/g, '').toLowerCase();
  if (!word.startsWith(prefix)) throw malformed(`A join token begins with ${prefix}`);
  const digits = [...word.slice(prefix.length)].map((letter) => alphabet.indexOf(letter));
  if (digits.includes(-1) || digits.length > maxLetters) throw damaged();
  const bytes = regroup(digits, 5, 8).slice(0, Math.floor((digits.length * 5) / 8));
  const body = bytes.slice(0, -checksumBytes);
  const fields: number[][] = [];
  for (let at = 0; at < body.length; at += 1 + (body[at] ?? 0)) {
    fields.push(body.slice(at + 1, at + 1 + (body[at] ?? 0)));
  }
  const [[high = 0, low = 0] = [], fingerprint = [], id = [], secret = [], ...places] = fields;
  const addresses = places.flatMap((each) => addressIn(each) ?? []);
  const isWhole =
    checksumOf(body).join() === bytes.slice(-checksumBytes).join() &&
    addresses.length > 0 &&
    addresses.length === places.length;
  if (!isWhole) throw damaged();
  const base64 = btoa(String.fromCharCode(...secret));
  const base64url = base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  return {
    addresses,
    port: (high << 8) | low,
    fingerprint: fingerprint.map((byte) => byte.toString(16).padStart(2, '0')).join(''),
    joinToken: `skein-join-${String.fromCharCode(...id)}-${base64url}`,
  };
}

const codesOf = (text: string): number[] => [...text].map((letter) => letter.charCodeAt(0));

/** A name that is as long as an address gets a dot at its end. */
function bytesOf(address: string): number[] {
  const parsed = parseAddress(address);
  if (parsed.ok) return [...addressBytes(parsed.value)];
  return codesOf(addressLengths.includes(address.length) ? `${address}.` : address);
}

function addressIn(bytes: readonly number[]): string | undefined {
  if (addressLengths.includes(bytes.length))
    return formatAddress(addressFromBytes(Uint8Array.from(bytes)));
  return dnsNameSchema.safeParse(String.fromCharCode(...bytes).replace(/\.$/, '')).data;
}

function checksumOf(bytes: readonly number[]): number[] {
  const sum = crc32(Uint8Array.from(bytes));
  return [24, 16, 8, 0].map((shift) => (sum >>> shift) & 255);
}

/** The same bits in groups of another size. Zeros fill the last group. */
function regroup(values: readonly number[], fromBits: number, toBits: number): number[] {
  const bits = values.map((value) => value.toString(2).padStart(fromBits, '0')).join('');
  const groups = bits.match(new RegExp(`.{1,${toBits}}`, 'g')) ?? [];
  return groups.map((group) => parseInt(group.padEnd(toBits, '0'), 2));
}

const damaged = (): SkeinError => malformed('The join token is incomplete or changed');

function malformed(message: string, hint?: string): SkeinError {
  const facts = hint === undefined ? {} : { hint };
  return new SkeinError('join_token_malformed', message, { field: 'token', facts });
}
