// The DNS records of a network. A record leads from a name or a wildcard to addresses, or to
// another name. Registry and resolvers follow records with the same code.

import { plainValue } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { formatAddress, parseAddress } from '@skein/ip';

export const recordLimits = {
  recordsOfNetwork: 10_000,
  addressesOfRecord: 8,
  /** A name leads through at most this many records. */
  chainLength: 8,
  /** So many of the longest records fit into one request. */
  changesOfRequest: 1_000,
} as const;

/** Each name of a network also exists below this domain. */
export const internalDomain = 'skein.internal';

/** The targets of each record, by its name. They are addresses, or a single name. */
export type Records = ReadonlyMap<string, readonly string[]>;

export const isAddress = (target: string): boolean => /:|^[\d.]+$/.test(target);

/** Returns `db` for `db.shop` and for `db.shop.skein.internal`. Other names stay as they are. */
export function shortNameIn(network: string, name: string): string {
  const without = (text: string, domain: string): string =>
    text.endsWith(`.${domain}`) ? text.slice(0, -domain.length - 1) : text;
  return without(without(name, internalDomain), network);
}

/** Returns the name of the record for a name: its own, or else the narrowest wildcard. */
export function recordFor(records: Records, network: string, name: string): string | undefined {
  if (records.has(name)) return name;
  const short = shortNameIn(network, name);
  if (records.has(short)) return short;
  return (short === name ? undefined : wildcardFor(records, short)) ?? wildcardFor(records, name);
}

/** Each lookup of an outside name passes here, so it makes no lists. */
function wildcardFor(records: Records, name: string): string | undefined {
  for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) {
    const wildcard = `*${name.slice(dot)}`;
    if (records.has(wildcard)) return wildcard;
  }
  return undefined;
}

export interface RecordChain {
  /** The names of the records that were followed, in order. */
  readonly through: readonly string[];
  /** The targets of the last one. Undefined: the chain is a loop, or too long. */
  readonly targets: readonly string[] | undefined;
}

/** Follows a record. `isTaken` tells the names of containers and services, which end a chain. */
export function followRecord(
  records: Records,
  network: string,
  first: string,
  isTaken: (name: string) => boolean = () => false,
): RecordChain {
  const through = [first];
  for (let targets = records.get(first) ?? []; through.length <= recordLimits.chainLength;) {
    const [target = ''] = targets;
    const isEnd = isAddress(target) || isTaken(target);
    const next = isEnd ? undefined : recordFor(records, network, target);
    if (next === undefined) return { through, targets };
    if (through.includes(next)) return { through: [...through, next], targets: undefined };
    through.push(next);
    targets = records.get(next) ?? [];
  }
  return { through, targets: undefined };
}

const label = '[a-z0-9_][a-z0-9_-]{0,62}';
const nameForm = new RegExp(String.raw`^(\*\.)?${label}(\.${label})*$`);
const maxNameLength = 253;

function refuse(kind: string, given: string, reason: string, field: string): never {
  const message = `Invalid ${kind} '${given.trim().slice(0, 80)}': ${reason}`;
  throw new SkeinError('invalid_request', message, { field });
}

/** Returns the name in lower case and in ASCII, without a final dot. */
function parseName(kind: string, given: string, field: string): string {
  const text = plainValue(given).toLowerCase().replace(/\.$/, '');
  if (/[/:]/.test(text)) refuse(kind, given, 'a DNS name has no scheme, port or path', field);
  const isInternational = /[^ -~]/.test(text) && !/[\s%?#@\\]/.test(text);
  const url = `http://${text}`;
  const name = isInternational && URL.canParse(url) ? new URL(url).hostname : text;
  if (name.length > maxNameLength || !nameForm.test(name)) {
    const lengths = `at most ${maxNameLength} characters, and 63 between two dots`;
    refuse(kind, given, `expected a name such as db or *.example.com, with ${lengths}`, field);
  }
  if (/(^|\.)\d+$/.test(name)) refuse(kind, given, 'a name cannot end with a number', field);
  return name;
}

export function parseRecordName(given: string, field: string): string {
  const name = parseName('name', given, field);
  if (/(^|\.)localhost$/.test(name))
    refuse('name', given, 'it always resolves to the local machine', field);
  if (`.${name}`.endsWith(`.${internalDomain}`))
    refuse('name', given, `leave out ${internalDomain}, below which every record exists`, field);
  return name;
}

/** Each text may be a list. Returns addresses in sorted order, or one name. */
export function parseRecordTargets(given: readonly string[], field: string): string[] {
  const words = given.flatMap((text) => plainValue(text).split(/[\s,]+/)).filter(Boolean);
  const targets = new Set(
    words.map((word) => {
      const parsed = parseAddress(word);
      if (parsed.ok) return formatAddress(parsed.value);
      if (/^[\d.]+$/.test(word)) refuse('target', word, parsed.message, field);
      if (word.includes('*')) refuse('target', word, 'only the name can be a wildcard', field);
      return parseName('target', word, field);
    }),
  );
  const { addressesOfRecord } = recordLimits;
  const most = [...targets].every(isAddress) ? addressesOfRecord : 1;
  if (targets.size > 0 && targets.size <= most) return [...targets].sort();
  const reason = `expected one name, or up to ${addressesOfRecord} addresses`;
  return refuse('target', words.join(' '), reason, field);
}
