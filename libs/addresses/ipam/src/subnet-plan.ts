// Selects the subnets of networks: checks requested ones against each other and all that are in use, and chooses others from the default
// pools. Pure calculation with prefixes.

import type { NetworkSpec, SubnetRecord } from '@skein/contracts';
import {
  addressAt,
  broadcastAddress,
  cidr,
  cidrAround,
  cidrText,
  contains,
  containsCidr,
  familyBits,
  formatAddress,
  isUsable,
  lastAddress,
  makeAddress,
  overlaps,
  parseAddress,
  parseCidr,
  reservedNetworkAddress,
  sameAddress,
  usableCount,
  usableOffsets,
  type Address,
  type Cidr,
  type Family,
} from '@skein/ip';
import { accept, refuse, type Outcome } from './records';

export type SubnetSpec = NonNullable<NetworkSpec['subnets']>[number];

/** A subnet in use, with the name of its network. */
export interface TakenSubnet {
  readonly cidr: Cidr;
  readonly network: string;
}

/** A prefix that no subnet may overlap, because it is excluded or a host has a route for it. */
export interface BlockedPrefix {
  readonly cidr: Cidr;
  readonly code: 'subnet_excluded' | 'subnet_routed';
  /** End of the error message, as in '… overlaps 10.0.0.0/16, which host h1 routes'. */
  readonly description: string;
  readonly facts: Readonly<Record<string, unknown>>;
}

/** All prefixes that a new subnet must not overlap. */
export interface UsedPrefixes {
  readonly taken: readonly TakenSubnet[];
  readonly blockedPrefixes: readonly BlockedPrefix[];
}

export interface SubnetPools {
  /** Default subnets are taken from these pools, in this order. */
  readonly pools: readonly { readonly cidr: Cidr; readonly prefixLength: number }[];
  /** The site's own prefixes, which no network may use. */
  readonly excluded: readonly Cidr[];
}

export const defaultPools: SubnetPools = {
  pools: [
    { cidr: cidr('10.0.0.0/8'), prefixLength: 24 },
    // Unique local addresses (RFC 4193). Sites that will be connected to others should choose their own prefix.
    { cidr: cidr('fd53:6b65:696e::/48'), prefixLength: 64 },
  ],
  excluded: [],
};

/** A network with fewer endpoints connects nothing. */
const minEndpoints = 2;

/** Endpoints can't use addresses of these prefixes (RFC 6890): this host, loopback, link-local, multicast, mapped. */
const specialPrefixes = [
  '0.0.0.0/8',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '224.0.0.0/3',
  '::/127',
  '::ffff:0:0/96',
  'fe80::/10',
  'ff00::/8',
].map(cidr);

/** Returns the records of the subnets, or the error for the first invalid one. `field` returns the path of a subnet in the request. */
export function planSubnets(
  specs: readonly SubnetSpec[],
  { taken, blockedPrefixes }: UsedPrefixes,
  { network, field }: { network: string; field: (index: number) => string },
): Outcome<SubnetRecord[]> {
  const inUse = [...taken];
  const records: SubnetRecord[] = [];
  for (const [index, spec] of specs.entries()) {
    const subnet = checkSubnet(spec, { taken: inUse, blockedPrefixes }, field(index));
    if (!subnet.ok) return subnet;
    const record = fillSubnet(spec, subnet.reply, field(index));
    if (!record.ok) return record;
    inUse.push({ cidr: subnet.reply, network });
    records.push(record.reply);
  }
  return accept(records);
}

function checkSubnet(
  spec: SubnetSpec,
  { taken, blockedPrefixes }: UsedPrefixes,
  path: string,
): Outcome<Cidr> {
  const field = `${path}.cidr`;
  const result = parseCidr(spec.cidr);
  if (!result.ok) {
    const facts = { cidr: spec.cidr, reason: result.reason };
    return refuse('subnet_malformed', result.message, { field, facts });
  }
  const subnet = result.value;
  const special = specialPrefixes.find((one) => overlaps(one, subnet));
  if (special !== undefined) {
    const facts = { cidr: spec.cidr, overlaps: cidrText(special), reason: 'special' };
    const message = `${spec.cidr} contains addresses that endpoints can't use (${cidrText(special)})`;
    return refuse('subnet_malformed', message, { field, facts });
  }
  const other = taken.find((one) => overlaps(one.cidr, subnet));
  if (other !== undefined) {
    const [own, theirs] = [cidrText(subnet), cidrText(other.cidr)];
    const facts = { cidr: own, overlaps: theirs, network: other.network };
    const message = `${own} overlaps ${theirs} of network ${other.network}`;
    return refuse('subnet_overlap', message, { field, facts });
  }
  const blockedBy = blockedPrefixes.find((one) => overlaps(one.cidr, subnet));
  if (blockedBy !== undefined) {
    const [own, theirs] = [cidrText(subnet), cidrText(blockedBy.cidr)];
    const facts = { cidr: own, overlaps: theirs, ...blockedBy.facts };
    const message = `${own} overlaps ${theirs}, which ${blockedBy.description}`;
    return refuse(blockedBy.code, message, { field, facts });
  }
  return accept(subnet);
}

function fillSubnet(spec: SubnetSpec, subnet: Cidr, path: string): Outcome<SubnetRecord> {
  const size = checkSize(spec, subnet, `${path}.cidr`);
  if (!size.ok) return size;
  const range = checkRange(spec, subnet, `${path}.range`);
  if (!range.ok) return range;

  const named = new Map<string, string>();
  for (const [name, text] of Object.entries(spec.reserved ?? {})) {
    const field = `${path}.reserved.${name}`;
    const address = checkOwnAddress(text, { subnet, named, field });
    if (!address.ok) return address;
    named.set(address.reply, name);
  }
  const gateway =
    spec.gateway === undefined
      ? defaultGateway(subnet, { named, field: path })
      : checkOwnAddress(spec.gateway, { subnet, named, field: `${path}.gateway` });
  if (!gateway.ok) return gateway;

  return accept({
    cidr: cidrText(subnet),
    ...(range.reply === null ? {} : { range: cidrText(range.reply) }),
    gateway: gateway.reply,
    reserved: Object.fromEntries([...named].map(([address, name]) => [name, address])),
  });
}

/** Checks that the subnet has enough addresses besides the gateway, the reserved ones, and its network and broadcast addresses. */
function checkSize({ reserved = {} }: SubnetSpec, subnet: Cidr, field: string): Outcome<null> {
  const taken = 1 + Object.keys(reserved).length;
  const free = usableCount(subnet) - BigInt(taken);
  if (free >= minEndpoints) return accept(null);
  const endpoints = Math.max(0, Number(free));
  const excluded = taken === 1 ? 'its gateway' : `its gateway and ${taken - 1} reserved addresses`;
  const text = cidrText(subnet);
  const message = `${text} is too small: without ${excluded} it has room for ${endpoints} endpoint(s), and a network needs ${minEndpoints}`;
  const facts = { cidr: text, reason: 'too_small', endpoints };
  return refuse('subnet_malformed', message, { field, facts });
}

function checkRange(spec: SubnetSpec, subnet: Cidr, field: string): Outcome<Cidr | null> {
  if (spec.range === undefined) return accept(null);
  const result = parseCidr(spec.range);
  if (!result.ok) {
    const facts = { cidr: spec.range, reason: result.reason };
    return refuse('subnet_malformed', result.message, { field, facts });
  }
  if (containsCidr(subnet, result.value)) return accept(result.value);
  const facts = { range: spec.range, subnet: cidrText(subnet) };
  const message = `range ${spec.range} is not inside ${cidrText(subnet)}`;
  return refuse('address_outside_subnet', message, { field, facts });
}

/** Checks a gateway or reserved address: it must be in the subnet, usable by a host, and not reserved twice. Returns its canonical text. */
function checkOwnAddress(
  text: string,
  { subnet, named, field }: { subnet: Cidr; named: ReadonlyMap<string, string>; field: string },
): Outcome<string> {
  const result = parseAddress(text);
  if (!result.ok) {
    return refuse('invalid_request', result.message, { field, facts: { reason: result.reason } });
  }
  const address = formatAddress(result.value);
  if (!contains(subnet, result.value)) {
    const facts = { address, subnets: [cidrText(subnet)] };
    const message = `${address} is not inside ${cidrText(subnet)}`;
    return refuse('address_outside_subnet', message, { field, facts });
  }
  const reservedAs = networkRole(subnet, result.value) ?? named.get(address);
  if (reservedAs === undefined) return accept(address);
  const message = `${address} is reserved as ${reservedAs}`;
  return refuse('address_reserved', message, { field, facts: { address, reservedAs } });
}

/** `network` or `broadcast` for those addresses of the subnet, else undefined. */
export function networkRole(subnet: Cidr, address: Address): 'network' | 'broadcast' | undefined {
  if (isUsable(subnet, address)) return undefined;
  const own = reservedNetworkAddress(subnet);
  if (own !== null && sameAddress(own, address)) return 'network';
  const broadcast = broadcastAddress(subnet);
  return broadcast !== null && sameAddress(broadcast, address) ? 'broadcast' : undefined;
}

/** The first usable address that is not reserved. */
function defaultGateway(
  subnet: Cidr,
  { named, field }: { named: ReadonlyMap<string, string>; field: string },
): Outcome<string> {
  const { first, last } = usableOffsets(subnet);
  for (let offset = first; offset <= last; offset += 1n) {
    const address = formatAddress(addressAt(subnet, offset));
    if (!named.has(address)) return accept(address);
  }
  const message = `${cidrText(subnet)} has no free address for a gateway`;
  return refuse('address_reserved', message, { field });
}

/** The first subnet in the pools of this family that overlaps no used subnet, excluded prefix or route of a host. */
export function chooseSubnet(
  { pools: all, excluded }: SubnetPools,
  { taken, blockedPrefixes }: UsedPrefixes,
  family: Family,
): Outcome<Cidr> {
  const pools = all.filter((pool) => pool.cidr.family === family);
  const blocked = [...taken, ...blockedPrefixes].map((one) => one.cidr).concat(excluded);
  for (const pool of pools) {
    const found = firstFree(pool, blocked);
    if (found !== null) return accept(found);
  }
  const isInPools = (one: { readonly cidr: Cidr }): boolean =>
    pools.some((pool) => overlaps(pool.cidr, one.cidr));
  const near = blockedPrefixes.filter(isInPools);
  const facts = {
    pools: pools.map((pool) => ({ cidr: cidrText(pool.cidr), prefixLength: pool.prefixLength })),
    taken: taken.filter(isInPools).length,
    barriers: near
      .slice(0, maxBlockedInError)
      .map((one) => ({ cidr: cidrText(one.cidr), ...one.facts })),
  };
  const version = family === 4 ? 'IPv4' : 'IPv6';
  const message = `no ${version} subnet of the default pools is free: give one with --subnet, or add a pool`;
  return refuse('subnets_exhausted', message, { facts });
}

/** Maximum number of blocked prefixes in an error. */
const maxBlockedInError = 5;

function firstFree(
  { cidr: pool, prefixLength }: SubnetPools['pools'][number],
  blocked: readonly Cidr[],
): Cidr | null {
  const near = blocked
    .filter((one) => overlaps(pool, one))
    .sort((a, b) => (a.value < b.value ? -1 : a.value > b.value ? 1 : 0));
  const step = 1n << BigInt(familyBits(pool.family) - prefixLength);
  let start = pool.value;
  for (const one of near) {
    const last = lastAddress(one).value;
    if (last < start) continue;
    // All others begin later, so the gap before this one is large enough.
    if (one.value >= start + step) break;
    start = roundUp(last + 1n, step);
  }
  if (start + step - 1n > lastAddress(pool).value) return null;
  return cidrAround(makeAddress(pool.family, start), prefixLength);
}

function roundUp(value: bigint, step: bigint): bigint {
  return ((value + step - 1n) / step) * step;
}
