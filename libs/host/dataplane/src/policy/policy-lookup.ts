// How the kernel finds out whether a rule allows a packet. Rules and endpoints are only elements of shared hash maps, so neither a packet nor
// a change costs more when there are more of them.
//
// Each selector has a number. The selectors of an address form a linked list, (address, 0) → first, (address, first) → second, which ends
// with `any`. The client's list is walked in the packet's mark and the server's in its priority, and each pair is looked up with the port.
//
// An outside server also has the numbers of the domain patterns under which this client has learned
// its address. The resolver process writes those (libs/host/resolver/src/domains).

import { address as parsedAddress, cidr, cidrText, contains, familyBits } from '@skein/ip';
import { formatAddress, lastAddress, type Cidr } from '@skein/ip';
import { learnedMap, markText, type Family, type KernelObject } from '@skein/kernel';
import { hasEgress, policyLimits, prefixOfPeer, type RulePort } from '@skein/share';
import type { InNetwork, OverlayNetwork } from '../share';
import { bothFamilies, familyOfAddress, nftNames, uplinkName, uplinkRanges } from '../uplink-plan';
import { policyPlace } from './policy';
import { hash32 } from '../names';
import { isEgress, isNoEgress } from '../uplink/egress-plan';
import { chainsIn, elementIn, familySetsIn, setsIn } from '../tables';

/** Lower numbers stand for the lengths of prefixes. */
export const selectorNumbers = { any: 0x100, host: 0x101, firstFree: 0x1000 } as const;

/** The agent and the resolver both compute it. Other selectors have lower numbers. */
export const domainNumber = (pattern: string): number => 0xc000_0000 + (hash32(pattern) >>> 2);

const variables = { clients: 'meta mark', servers: 'meta priority' } as const;
export type Side = keyof typeof variables;

/** A range of ports is split into blocks of these sizes. */
const blockSizes = [4_096, 256, 16, 1];
const protocolNumbers = { tcp: [6], udp: [17], icmp: [1, 58] };
const multicast = { ipv4: ['224.0.0.0/4', '255.255.255.255'], ipv6: ['ff00::/8'] };
/** With the network's subnets, the addresses that no prefix of a rule selects. */
const neverOutside = {
  ipv4: ['224.0.0.0/3'],
  ipv6: ['ff00::/8', 'fe80::/10', '::/127', 'fd53:6b65:6970::/48'],
};

/** All that the chains depend on. It seldom changes. */
export interface LookupShape {
  /** No address has more selectors, without `any`. */
  readonly depth: number;
  /** The lengths of the rules' prefixes. */
  readonly lengths: Readonly<Record<`${Side} ${Family}`, readonly number[]>>;
  readonly hasDomains: boolean;
}

export function lookupObjects(place: InNetwork, shape: LookupShape): KernelObject[] {
  const types: Record<string, string> = {
    'sk-routers': 'ether_addr',
    'sk-pairs': 'mark . classid',
    'sk-everything': 'mark . classid',
    'sk-protocols': 'mark . classid . inet_proto',
  };
  for (const size of blockSizes)
    types[`sk-ports-${size}`] = `${types['sk-protocols']} . inet_service`;
  const chains: Record<string, string[]> = {};
  for (const sender of ['client', 'server'] as const) {
    const first = `sk-${sender}`;
    const ports = `${first}-ports`;
    chains[ports] = portRules(sender === 'client' ? 'dport' : 'sport');
    chains[first] = bothFamilies.map(
      (each) => `meta nfproto ${each} goto ${first}-clients-${each}`,
    );
    for (const family of bothFamilies) {
      const servers = `${first}-servers-${family}`;
      Object.assign(
        chains,
        walk(place, shape, { sender, side: 'clients', family, next: servers }),
        walk(place, shape, { sender, side: 'servers', family, next: ports }),
      );
    }
  }
  const own = policyPlace(place.netns);
  const lists = familySetsIn(own, bothFamilies, (family, address) => ({
    [`sk-clients-${family}`]: `${address} . mark : mark`,
    [`sk-servers-${family}`]: `${address} . classid : classid`,
  }));
  return [...setsIn(own, types), ...lists, ...learnedMaps(place.netns), ...chainsIn(own, chains)];
}

/**
 * These maps exist before the first domain rule, so that its addresses can be there in time. The
 * agent leaves their elements alone, as in all sets with timeouts.
 */
export function learnedMaps(netns: string): KernelObject[] {
  return familySetsIn(policyPlace(netns), bothFamilies, (family, address) => ({
    [learnedMap(family)]: `${address} . ${address} . classid : classid`,
  })).map((map) => ({ ...map, hasTimeouts: true }));
}

interface Walk {
  readonly sender: 'client' | 'server';
  readonly side: Side;
  readonly family: Family;
  /** The chain that is called for each selector of the address. */
  readonly next: string;
}

function walk({ network }: InNetwork, shape: LookupShape, { sender, side, family, next }: Walk) {
  const name = `sk-${sender}-${side}-${family}`;
  const field = side === `${sender}s` ? 'saddr' : 'daddr';
  const variable = variables[side];
  const address = `${nftNames[family].header} ${field}`;
  const set = (number: number): string => `${variable} set ${markText(number)}`;
  const step = (key: string): string =>
    `${variable} set ${key} . ${variable} map @sk-${side}-${family}`;
  const isOpening = side === 'servers' && field === 'daddr';
  const staysInside = `oifname != "${uplinkName}"${hasEgress(network) ? ` ${isNoEgress}` : ''}`;
  const first = [
    `${set(0)} ${step(address)} goto ${name}-list`,
    // Any endpoint may receive it.
    ...(isOpening ? groupsIn(network, family) : []).map(
      (group) => `${address} ${group} ${set(selectorNumbers.any)} goto ${next}`,
    ),
    `${address} ${uplinkRanges[family]} ${set(selectorNumbers.host)} goto ${next}`,
    ...insideOf(network, family).map((own) => `${address} ${own} return`),
    // An endpoint would accept a packet to an address that it has in another network.
    ...(isOpening ? [`${staysInside} ether daddr != @sk-routers return`] : []),
    ...shape.lengths[`${side} ${family}`].map(
      (length) =>
        `${set(length + 1)} ${step(`${address} & ${maskOf(family, length)}`)} jump ${next}`,
    ),
  ];
  const further = [
    `${variable} ${markText(selectorNumbers.any)} return`,
    `${step(address)} jump ${next}`,
  ];
  const list = [`jump ${next}`, ...Array.from({ length: shape.depth }, () => further).flat()];
  if (side === 'clients' || !shape.hasDomains) return { [name]: first, [`${name}-list`]: list };
  // Only the client's own host knows what it has learned, so no name leads through a router.
  const toDomains = [
    `${isOpening ? 'oifname' : 'iifname'} "${uplinkName}"`,
    ...(hasEgress(network) ? [isEgress] : []),
  ].map((match) => `${match} goto ${name}-domains`);
  const client = `${nftNames[family].header} ${isOpening ? 'saddr' : 'daddr'}`;
  const domains = Array.from({ length: policyLimits.patternsOfAddress }, (_, slot) => [
    `${set(slot)} ${variable} set ${client} . ${address} . ${variable} map @${learnedMap(family)} jump ${next}`,
    // The slot was empty, and so are all later ones.
    `${variable} ${markText(slot)} return`,
  ]).flat();
  return { [name]: [...first, ...toDomains], [`${name}-list`]: list, [`${name}-domains`]: domains };
}

function maskOf(family: Family, length: number): string {
  const number = family === 'ipv4' ? 4 : 6;
  const bits = BigInt(familyBits(number));
  return formatAddress({ family: number, value: (1n << bits) - (1n << (bits - BigInt(length))) });
}

function portRules(field: 'sport' | 'dport'): string[] {
  const pair = 'meta mark . meta priority';
  const inBlock = (size: number): string =>
    `${pair} . meta l4proto . th ${field}${size === 1 ? '' : ` & ${65_536 - size}`} @sk-ports-${size} accept`;
  return [
    `${pair} != @sk-pairs return`,
    inBlock(1),
    `${pair} @sk-everything accept`,
    `${pair} . meta l4proto @sk-protocols accept`,
    ...blockSizes.slice(0, -1).map(inBlock),
  ];
}

function element(netns: string, set: string, key: string, value?: string): KernelObject {
  return elementIn(policyPlace(netns), set, key, value);
}

export function addressElements(
  netns: string,
  address: string,
  numbers: Readonly<Record<Side, readonly number[]>>,
): KernelObject[] {
  const family = familyOfAddress(address);
  return Object.entries(numbers).flatMap(([side, own]) => {
    const list = [0, ...own].map(markText);
    return list
      .slice(1)
      .map((to, at) => element(netns, `sk-${side}-${family}`, `${address} . ${list[at]}`, to));
  });
}

export function prefixElement(netns: string, side: Side, prefix: string, number: number) {
  const parsed = cidr(prefix);
  const key = `${formatAddress(parsed)} . ${markText(parsed.prefixLength + 1)}`;
  return element(netns, `sk-${side}-${familyOfAddress(prefix)}`, key, markText(number));
}

/** An endpoint through which outside addresses are reached. */
export const routerElement = (netns: string, mac: string) => element(netns, 'sk-routers', mac);

export function ruleElements(
  netns: string,
  [client, server]: readonly [number, number],
  ports: readonly RulePort[] | undefined,
): KernelObject[] {
  const pair = `${markText(client)} . ${markText(server)}`;
  const allowed = ports?.flatMap(({ protocol, from, to = from }) =>
    protocolNumbers[protocol].flatMap((number) =>
      from === undefined || to === undefined
        ? element(netns, 'sk-protocols', `${pair} . ${number}`)
        : blocksOf(from, to).map(([first, size]) =>
            element(netns, `sk-ports-${size}`, `${pair} . ${number} . ${first}`),
          ),
    ),
  );
  return [
    element(netns, 'sk-pairs', pair),
    ...(allowed ?? [element(netns, 'sk-everything', pair)]),
  ];
}

function blocksOf(from: number, to: number): [first: number, size: number][] {
  const blocks: [number, number][] = [];
  for (let first = from; first <= to;) {
    const size = blockSizes.find((each) => first % each === 0 && first + each - 1 <= to) ?? 1;
    blocks.push([first, size]);
    first += size;
  }
  return blocks;
}

/** Undefined: no rule selects it. */
export type AddressKind = 'group' | 'host' | 'outside' | undefined;

/** Tells what an address is if no endpoint has it, as the chains decide it. */
export function addressKindsIn(
  network: Pick<OverlayNetwork, 'subnets'>,
): (text: string) => AddressKind {
  const prefixes = (texts: (family: Family) => string[]): Cidr[] =>
    bothFamilies.flatMap(texts).map((name) => cidr(prefixOfPeer({ name })));
  const groups = prefixes((family) => groupsIn(network, family));
  const hosts = prefixes((family) => [uplinkRanges[family]]);
  const inside = prefixes((family) => insideOf(network, family));
  return (text) => {
    const parsed = parsedAddress(text);
    const hasIt = (prefix: Cidr): boolean => contains(prefix, parsed);
    if (groups.some(hasIt)) return 'group';
    if (hosts.some(hasIt)) return 'host';
    return inside.some(hasIt) ? undefined : 'outside';
  };
}

function subnetsOf({ subnets }: Pick<OverlayNetwork, 'subnets'>, family: Family): Cidr[] {
  return subnets.flatMap((each) => (familyOfAddress(each.cidr) === family ? cidr(each.cidr) : []));
}

/** Multicast prefixes and broadcast addresses. */
function groupsIn(network: Pick<OverlayNetwork, 'subnets'>, family: Family): string[] {
  const subnets = family === 'ipv4' ? subnetsOf(network, family) : [];
  return [...multicast[family], ...subnets.map(lastAddress).map(formatAddress)];
}

function insideOf(network: Pick<OverlayNetwork, 'subnets'>, family: Family): string[] {
  return [...subnetsOf(network, family).map(cidrText), ...neverOutside[family]];
}
