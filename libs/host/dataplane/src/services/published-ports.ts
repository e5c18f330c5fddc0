// The host's side of published ports: it changes their destination to an entry address (entry-plan.ts), and routes that into the network's
// namespace. The uplink carries the connection, and the balancer picks the backend.

import { hostLinkPrefix, hostNetns, keyOf, type PortCheck, type KernelObject } from '@skein/kernel';
import { withPrefix } from '@skein/ip';
import { anyAddress, entriesOf, type Entry } from './entry-plan';
import type { Feature, InNetwork, OverlaySettings } from '../share';
import { bothFamilies, hostRoute, inBothFamilies, uplinkOf, uplinkRanges } from '../uplink-plan';
import { priorities } from '../marks';
import { elementIn, familySetsIn, filterChain, natChain, tableWith } from '../tables';

const purpose = 'published';
const protocolNumbers = { tcp: 6, udp: 17 };

/** Agents of other clusters on this host have another prefix. */
export const portsTable = (netnsPrefix: string): string => `inet ${netnsPrefix}ports`;

export const publishedPorts: Feature = (item, settings) => {
  if (item.type !== 'service') return [];
  const entries = entriesOf(item.network, item.service, settings.self);
  return entries.length === 0 ? [] : hostSide(item, entries, settings, item.service.id);
};

/** With `serviceId`, a port is used only while no program has it. */
export function hostSide(
  { netns, network }: InNetwork,
  entries: readonly Entry[],
  settings: OverlaySettings,
  serviceId?: string,
): KernelObject[] {
  const table = portsTable(settings.netnsPrefix);
  const routes = uplinkOf(network, settings).families.flatMap(({ family, inner: gateway }) =>
    entries
      .filter((entry) => entry.family === family)
      .map(({ address }) => hostRoute({ netns, purpose }, withPrefix(address), gateway)),
  );
  return [
    ...firewall(table, settings),
    ...entries.flatMap((entry) => ofEntry(table, serviceId, entry)),
    ...routes,
  ];
}

const isEntry = inBothFamilies((ip, family) => `${ip} daddr @sk-entries-${family}`);

const toPorts = [
  // Neither can be forwarded. So the client is refused and need not wait, and one of `localhost` tries IPv4.
  'ip6 daddr ::1 return',
  'ip6 saddr fe80::/10 return',
  'fib daddr type local goto sk-ports',
];

const arriving = [
  // The kernel refuses a loopback address from outside only after destination NAT.
  'ip daddr 127.0.0.0/8 return',
  // A container would get this address as its source, and so count as `host`.
  ...inBothFamilies((ip, family) => `${ip} daddr ${uplinkRanges[family]} return`),
  ...toPorts,
];

// An entry address leads to all ports of its backends.
const fromHost = [...isEntry.map((match) => `${match} drop`), ...toPorts];

// While its route is missing, an entry address would take the default route.
const leaving = [
  'ct state established accept',
  ...isEntry.map((match) => `${match} oifname != "${hostLinkPrefix}*" drop`),
];

// Address and port have a map each, since nftables 0.9.8 refuses one from a concatenation to another.
const translating = inBothFamilies((ip, family) => {
  const keys = { bound: `${ip} daddr . meta l4proto . th dport`, any: 'meta l4proto . th dport' };
  return Object.entries(keys).map(([binding, key]) => {
    const lookUp = (map: string): string => `${key} map @sk-${binding}-${family}-${map}`;
    return `meta nfproto ${family} meta l4proto { tcp, udp } dnat ${ip} to ${lookUp('address')} : ${lookUp('port')}`;
  });
});

function firewall(table: string, { arePortsClosed }: OverlaySettings): KernelObject[] {
  const own = { netns: hostNetns, purpose, table };
  return [
    ...tableWith(own, {
      prerouting: natChain(priorities.publishedPorts, arePortsClosed ? [] : arriving),
      output: natChain(priorities.publishedPorts, fromHost),
      postrouting: filterChain(priorities.filter, leaving),
    }),
    ...familySetsIn(own, bothFamilies, (family, type) => ({
      [`sk-bound-${family}-address`]: `${type} . inet_proto . inet_service : ${type}`,
      [`sk-bound-${family}-port`]: `${type} . inet_proto . inet_service : inet_service`,
      [`sk-any-${family}-address`]: `inet_proto . inet_service : ${type}`,
      [`sk-any-${family}-port`]: 'inet_proto . inet_service : inet_service',
      [`sk-entries-${family}`]: type,
    })),
    { kind: 'chain', ...own, name: 'sk-ports', rules: translating },
  ];
}

function ofEntry(
  table: string,
  serviceId: string | undefined,
  { family, bound, ports, address }: Entry,
): KernelObject[] {
  const own = { netns: hostNetns, purpose };
  const { protocol, first, count, target } = ports;
  const portCheck: PortCheck | undefined =
    serviceId === undefined
      ? undefined
      : { kind: 'portCheck', ...own, serviceId, address: bound, ports: { protocol, first, count } };
  const isAny = bound === anyAddress[family];
  const set = `sk-${isAny ? 'any' : 'bound'}-${family}`;
  const checked = { ...own, table, ...(portCheck && { portCheck: keyOf(portCheck) }) };
  return [
    ...(portCheck ? [portCheck] : []),
    { kind: 'element', ...own, table, set: `sk-entries-${family}`, key: address },
    ...Array.from({ length: count }, (_, offset) => {
      const key = `${isAny ? '' : `${bound} . `}${protocolNumbers[protocol]} . ${first + offset}`;
      return [
        elementIn(checked, `${set}-address`, key, address),
        elementIn(checked, `${set}-port`, key, String(target + offset)),
      ];
    }).flat(),
    { kind: 'translation', ...own, address: bound, ports, serving: [address], draining: [] },
  ];
}
