// Digest of a share: the sum of its items' 64-bit hashes. The order of items doesn't matter, and changing an item
// costs only its own hash. It detects differences between registry and agent, but not deliberate changes.
//
// The formula is part of the protocol between hosts and the registry. Agents keep and hash the
// fields that they don't know, so a new optional field counts without a change here.

import type { SharedEndpoint, SharedHost, SharedNetwork, SharedService } from './item-schemas';
import type { SharedRecord, SharedRule } from './item-schemas';
import type { SharedPort } from './services/published-port';
import type { TunnelPeer } from './tunnel/tunnel';

/** JSON with sorted keys and without undefined members: equal values give equal text. */
export function canonicalJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(',')}]`;
  if (value === null || typeof value !== 'object') return JSON.stringify(value ?? null);
  const record = value as Record<string, unknown>;
  const members: string[] = [];
  for (const key of Object.keys(record).sort()) {
    if (record[key] === undefined) continue;
    members.push(`${JSON.stringify(key)}:${canonicalJson(record[key])}`);
  }
  return `{${members.join(',')}}`;
}

/** Accessing `Math` is slow in a separate context, as used by tests. */
const { imul } = Math;

/** 64 bits as two unsigned 32-bit halves, added separately modulo 2^32. */
export interface Hash {
  readonly high: number;
  readonly low: number;
}

export const zeroHash: Hash = { high: 0, low: 0 };

export function addHash(a: Hash, b: Hash): Hash {
  return { high: (a.high + b.high) >>> 0, low: (a.low + b.low) >>> 0 };
}

export function subtractHash(a: Hash, b: Hash): Hash {
  return { high: (a.high - b.high) >>> 0, low: (a.low - b.low) >>> 0 };
}

export function hashToHex(hash: Hash): string {
  return hash.high.toString(16).padStart(8, '0') + hash.low.toString(16).padStart(8, '0');
}

/** Two 32-bit multiplicative hashes over UTF-16 units, mixed with each other and finalized. */
export function hashText(text: string): Hash {
  return hashPieces([text]);
}

/** Same result as `hashText` of the joined pieces. */
function hashPieces(pieces: readonly string[]): Hash {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  let high = 0x811c9dc5;
  let low = 0x9e3779b9 ^ length;
  for (const piece of pieces) {
    for (let index = 0; index < piece.length; index += 1) {
      const unit = piece.charCodeAt(index);
      high = imul(high ^ unit, 0x01000193);
      low = imul(low ^ unit, 0x5bd1e995);
      low ^= low >>> 15;
    }
  }
  return { high: avalanche(high ^ low), low: avalanche(low ^ (high >>> 7)) };
}

function avalanche(lane: number): number {
  let mixed = lane;
  mixed = imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}

export function hashHost(host: SharedHost): Hash {
  return hashText(`host${canonicalJson(host)}`);
}

export function hashPeer(peer: TunnelPeer): Hash {
  return hashText(`peer${canonicalJson(peer)}`);
}

/** An item's hash is the sum of one for these fields, and one for all others. Never add one. */
const baseFields = {
  network: new Set('id name vni mtu internal subnets onHostLoss multicast'.split(' ')),
  endpoint: new Set(
    'id networkId host name aliases service addresses mac sandbox engine given unready'.split(' '),
  ),
};

function hashOtherFields(kind: keyof typeof baseFields, item: { id: string }): Hash {
  let others: Record<string, unknown> | undefined;
  for (const name in item) {
    if (baseFields[kind].has(name)) continue;
    const value = (item as Record<string, unknown>)[name];
    if (value !== undefined) (others ??= {})[name] = value;
  }
  return others === undefined ? zeroHash : hashText(`${kind} ${item.id}${canonicalJson(others)}`);
}

export function hashNetwork(network: SharedNetwork): Hash {
  const base = Object.entries(network).filter(([name]) => baseFields.network.has(name));
  const hash = hashText(`network${canonicalJson(Object.fromEntries(base))}`);
  return addHash(hash, hashOtherFields('network', network));
}

/** Its ports differ between hosts, so they have a hash of their own. */
export function hashService({ ports = [], ...common }: SharedService): Hash {
  return addHash(hashText(`service${canonicalJson(common)}`), hashPorts(common.id, ports));
}

export function hashPorts(serviceId: string, ports: readonly SharedPort[]): Hash {
  return ports.length === 0 ? zeroHash : hashText(`ports ${serviceId}${canonicalJson(ports)}`);
}

export function hashEndpoint(endpoint: SharedEndpoint): Hash {
  if (endpoint.selectors === undefined)
    return addHash(hashBaseFields(endpoint), hashOtherFields('endpoint', endpoint));
  const { selectors, ...others } = endpoint;
  return addHash(hashEndpoint(others), hashSelectors(endpoint.id, selectors));
}

/** They change with the rules, so they have a hash of their own. */
export function hashSelectors(endpointId: string, selectors: readonly string[]): Hash {
  return hashText(`selectors ${endpointId}${JSON.stringify(selectors)}`);
}

export function hashRule(rule: SharedRule): Hash {
  return hashText(`rule${canonicalJson(rule)}`);
}

export function hashRecord({ id, targets }: SharedRecord): Hash {
  return hashText(`record ${id} ${targets.join()}`);
}

function hashBaseFields(endpoint: SharedEndpoint): Hash {
  const pieces = endpointPieces(endpoint);
  return pieces === null ? hashText(`endpoint${endpointJson(endpoint)}`) : hashPieces(pieces);
}

/** Texts that need no escapes in JSON. */
const isPlain = (text: string): boolean => /^[\w.:/-]*$/.test(text);

/** The pieces of `endpointJson` including its kind. Null for the few endpoints with texts that need escapes. */
function endpointPieces(endpoint: SharedEndpoint): readonly string[] | null {
  const { addresses, aliases, host, id, mac, name, networkId } = endpoint;
  const [address = ''] = addresses;
  const more = endpoint.sandbox ?? endpoint.service ?? endpoint.engine;
  const isSimple = addresses.length === 1 && aliases.length === 0 && more === undefined;
  if (!isSimple || ![address, host, id, mac, name, networkId].every(isPlain)) return null;
  return [
    'endpoint{"addresses":["',
    address,
    '"],"aliases":[],"host":"',
    host,
    '","id":"',
    id,
    '","mac":"',
    mac,
    '","name":"',
    name,
    '","networkId":"',
    networkId,
    '"}',
  ];
}

/** Same text as `canonicalJson`, in a third of the time: a share can have ten thousand endpoints. */
export function endpointJson(endpoint: SharedEndpoint): string {
  const { addresses, aliases, engine, host, id, mac, name, networkId, sandbox, service } = endpoint;
  const ordered = { addresses, aliases, engine, host, id, mac, name, networkId };
  if (sandbox === undefined) return JSON.stringify({ ...ordered, service });
  const { interface: device, netns } = sandbox;
  return JSON.stringify({ ...ordered, sandbox: { interface: device, netns }, service });
}
