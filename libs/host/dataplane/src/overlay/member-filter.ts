// Frames of this host's networks are accepted only from the VTEPs of their members: the hosts with endpoints in them. Frames of other VNIs
// on the same port pass. The tunnel namespace has the same filter for tunnel addresses.
// The rules that all networks share are in underlay-rules.ts.

import {
  countersIn,
  hostNetns,
  tunnelNetns,
  type FastCount,
  type KernelObject,
} from '@skein/kernel';
import { addressOfHex, hexOf } from '../address-text';
import { acceptsClear, acceptsTunnel, localAddressOf } from './paths';
import type { Feature, OverlayNetwork, OverlaySettings, RemoteHost } from '../share';
import { chainsIn, elementIn, filterChain, setsIn, tableWith, type TablePlace } from '../tables';
import { dropStranger, families, familyOf, strangers, tags, underlayRules } from './underlay-rules';

/** Agents of other clusters on this host have another prefix. */
export const memberTable = (netnsPrefix: string): string => `inet ${netnsPrefix}members`;

export const memberFilter: Feature = (item, settings) => {
  if (item.type === 'host') return ofHost(item.vnis, settings);
  if (item.type === 'member') return ofMember(item.network, item.host, settings);
  if (item.type !== 'network') return [];
  const { vni } = item.network;
  // Also without a clear device: clear frames of an encrypted network are then counted.
  return [
    ...ofNetwork(vni, inHost('vni', settings)),
    ...(item.hasTunnel ? ofNetwork(vni, inTunnel(settings)) : []),
  ];
};

function ofMember(
  network: OverlayNetwork,
  host: RemoteHost,
  settings: OverlaySettings,
): KernelObject[] {
  const { vtep, tunnel } = host;
  // Also in the tunnel it has the name of the VTEP, so it goes on counting when keys change.
  const counter = `sk-from-${network.vni}-${hexOf(vtep)}`;
  const setOf = (source: string): string => `${familyOf(source).name}-${network.vni}`;
  const accepted = (own: TablePlace, sources: readonly string[]): KernelObject[] => [
    { kind: 'counter', ...own, name: counter },
    ...sources.map((key) => elementIn({ ...own, counter }, setOf(key), key)),
  ];
  const own = inHost('member', settings);
  const objects = acceptsTunnel(network, host)
    ? accepted(inTunnel(settings), tunnel?.sources ?? [])
    : [];
  if (!acceptsClear(network, host)) return objects;
  return [...objects, ...accepted(own, [vtep]), elementIn(own, familyOf(vtep).peers, vtep)];
}

/** Traffic from a member since it was accepted. */
export interface Received {
  readonly vni: number;
  readonly vtep: string;
  readonly frames: number;
  /** Size in the underlay, including the overlay's headers. */
  readonly bytes: number;
}

/**
 * Adds up the counters that were found in the host's and the tunnel's namespace, and what the fast
 * path has taken from the card before the filter.
 */
export function receivedIn(
  found: readonly KernelObject[],
  fast: readonly FastCount[] = [],
): Received[] {
  const sums = new Map<string, Received>();
  const add = (vni: number, vtep: string, { packets = 0, bytes = 0 } = {}): void => {
    const sum = sums.get(`${vni} ${vtep}`) ?? { vni, vtep, frames: 0, bytes: 0 };
    sums.set(`${vni} ${vtep}`, { ...sum, frames: sum.frames + packets, bytes: sum.bytes + bytes });
  };
  for (const object of found) {
    if (object.kind !== 'counter') continue;
    const [, vni, hex] = /^sk-from-(\d+)-(\w+)$/.exec(object.name) ?? [];
    if (hex !== undefined) add(Number(vni), addressOfHex(hex), object.counted);
  }
  for (const { vni, vtep, ...counted } of fast) {
    if (vtep !== undefined && sums.has(`${vni} ${vtep}`)) add(vni, vtep, counted);
  }
  return [...sums.values()];
}

/** Packets that the filter has dropped since it was created. */
export function strangersIn(found: readonly KernelObject[]): number {
  return countersIn(found).get(strangers)?.packets ?? 0;
}

export function inTunnel({ netnsPrefix }: OverlaySettings): TablePlace {
  return { netns: tunnelNetns(netnsPrefix), purpose: 'tunnel', table: memberTable('skein-') };
}

export function inHost(purpose: string, { netnsPrefix }: OverlaySettings): TablePlace {
  return { netns: hostNetns, purpose, table: memberTable(netnsPrefix) };
}

/** Position of the VNI: after eight bytes of UDP header and VXLAN's flags and reserved bits (RFC 7348 §5). */
const vniBits = '@th,96,24';

/**
 * The map finds a frame's network in one step. When the chain is written again, the kernel empties the former map while frames are still in
 * the former rules. The rules after the map catch those frames. A named map would not be emptied, but nftables 0.9.8 has no type for its keys.
 */
const byNetwork = (vnis: readonly number[]): string[] => [
  `${vniBits} vmap { ${vnis.map((vni) => `${vni} : goto sk-vni${vni}`).join(', ')} }`,
  ...vnis.map((vni) => `${vniBits} ${vni} goto sk-vni${vni}`),
];

/** WireGuard has checked the source address, and no other program uses the port here. */
export function tunnelFilter(vnis: readonly number[], settings: OverlaySettings): KernelObject[] {
  const own = inTunnel(settings);
  const rules = [...(vnis.length > 0 ? byNetwork(vnis) : []), dropStranger];
  return [
    ...tableWith(own, {
      input: filterChain(0, [`udp dport ${settings.vxlanPort} goto sk-vxlan`]),
    }),
    { kind: 'counter', ...own, name: strangers },
    { kind: 'chain', ...own, name: 'sk-vxlan', rules },
  ];
}

function ofHost(vnis: readonly number[], settings: OverlaySettings): KernelObject[] {
  const vtep = localAddressOf(settings);
  const own = inHost('underlay', settings);
  const peerSets = families.flatMap(({ peers, type }) => setsIn(own, { [peers]: type }));
  const chains = {
    ...underlayRules(settings),
    'sk-vxlan': byNetwork(vnis),
    'sk-vnis': [`${vniBits} { ${vnis.join(', ')} } ${dropStranger}`],
  };
  return [
    { kind: 'table', ...own },
    { kind: 'counter', ...own, name: strangers },
    // A peer stays when it leaves the host's networks: its agent may be away, so that it still accepts this host.
    ...peerSets.map((set) => ({ ...set, keepsElements: true as const })),
    { kind: 'element', ...own, set: familyOf(vtep).peers, key: vtep },
    ...chainsIn(own, chains),
  ];
}

/**
 * One map for each address family, from a member's address to its counter. A single set of addresses and VNIs would need nftables 1.0.3,
 * and Linux 5.7 for counting its elements.
 */
function ofNetwork(vni: number, own: TablePlace): KernelObject[] {
  const accept = `meta priority set ${tags.accepted} accept`;
  const rules = families.map(
    ({ name, header }) => `counter name ${header} saddr map @${name}-${vni} ${accept}`,
  );
  return [
    ...families.flatMap(({ name, type }) =>
      setsIn(own, { [`${name}-${vni}`]: `${type} : counter` }),
    ),
    { kind: 'chain', ...own, name: `sk-vni${vni}`, rules: [...rules, dropStranger] },
  ];
}
