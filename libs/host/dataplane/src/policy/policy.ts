// Checks each packet that a network's namespace forwards against the network's rules, after destination NAT. Connection tracking only tells
// which end is the client: it is no permission. So one transaction stops all that a change forbids, and no entry outlives its rule.
//
// This file decides what to ask, and what happens then. policy-lookup.ts has the chains `sk-client` and `sk-server`, which accept a packet if a
// rule allows its sender in that role. What the namespace sends or gets itself, such as names and health checks, is not forwarded.

import {
  calledFlows,
  firstClientPort,
  markText,
  midwayMark,
  tracedSequences,
  type KernelObject,
} from '@skein/kernel';
import { hasPolicy } from '@skein/share';
import type { Feature, OverlayNetwork } from '../share';
import {
  bothFamilies,
  countsAllowedFlows,
  hasUplink,
  headerOf,
  inBothFamilies,
  isWatched,
  uplinkName,
} from '../uplink-plan';
import { noteMidway, trackingSettings } from '../services/balancer';
import { mappedPortsLink } from '../services/mapped-ports';
import { marks, priorities } from '../marks';
import { probePrefix } from '../overlay/probes';
import { chainsIn, familySetsIn, filterChain, tableWith, type TablePlace } from '../tables';
import { transitExemptions } from '../uplink/egress';
import { tags } from '../overlay/underlay-rules';

export const policyTable = 'inet skein-policy';
export const policyPurpose = 'policy';

/** The agent reads these sets more often than their elements expire. */
const flowLimits = { maxElements: 8_192, timeoutSeconds: 30 };
type Verdict = 'allowed' | 'audited' | 'denied' | typeof calledFlows;

export const policy: Feature = (item, { self, lacksHeaderWrites }) => {
  if (item.type !== 'network' || !isWatched(item.network)) return [];
  const { netns, network } = item;
  const isDeny = network.policy === 'deny';
  const countsAllowed = countsAllowedFlows(network);
  const countsCalled = countsAllowed && network.services === 'vip';
  const own = policyPlace(netns);
  const check = isDeny
    ? [
        ...impostors(network),
        ...denying,
        ...(lacksHeaderWrites ? refusingByIcmp : restoring),
        reset,
      ]
    : hasPolicy(network)
      ? auditing
      : [noteMidway];
  const exempt = transitExemptions(item, self);
  const passed = [
    ...exempt,
    ...(countsAllowed ? [`${isFirstPacket} meta mark != ${audited} jump sk-count-allowed`] : []),
    ...(countsCalled ? [`${isFirstPacket} ${isToService} jump sk-count-${calledFlows}`] : []),
    ...(hasPolicy(network) ? tidying : []),
  ];
  return [
    ...tableWith(isDeny ? own : { ...own, protects: 'nothing' }, {
      'sk-check': filterChain(priorities.policy, [...exempt, ...check], 'forward'),
      // Not a jump from the lookups: the kernel checks every path through a table when a chain changes.
      'sk-passed': filterChain(priorities.policy + 1, passed, 'forward'),
    }),
    ...(hasPolicy(network) ? chainsIn(own, asking) : []),
    ...(countsAllowed ? flowCounts(netns, 'allowed') : []),
    ...(countsCalled ? flowCounts(netns, calledFlows) : []),
    ...(hasPolicy(network) ? flowCounts(netns, isDeny ? 'denied' : 'audited') : []),
    ...(isDeny ? guard(netns) : []),
    ...trackingSettings(netns),
  ];
};

export function policyPlace(netns: string): TablePlace {
  return { netns, purpose: policyPurpose, table: policyTable };
}

const [midway, audited] = [markText(midwayMark), markText(marks.audited)];
const isFirstPacket = 'ct status & confirmed == 0';
const isToService = `ct status dnat iifname != "${uplinkName}" iifname != "${mappedPortsLink}"`;
const toClientPort = `th sport < ${firstClientPort} th dport >= ${firstClientPort}`;

/** These return only if no rule allows the packet. */
const asking = {
  'sk-ask': [
    // Whatever is tracked: a stray segment can make an entry, but only a SYN makes a connection.
    'tcp flags & (syn | ack) == syn goto sk-client',
    `ct state established ct mark != ${midway} goto sk-tracked`,
    'ct state related accept',
    'meta l4proto != tcp goto sk-client',
    // It is older than the tracking, so only its ports tell who the client is. If they don't, either end may be.
    noteMidway,
    `${toClientPort} goto sk-server`,
    `th sport < ${firstClientPort} jump sk-server`,
    `th dport >= ${firstClientPort} jump sk-server`,
    'goto sk-client',
  ],
  'sk-tracked': [
    'ct direction original jump sk-client',
    'ct direction reply jump sk-server',
    // The entry of TCP has begun with a SYN. Any other may have begun with a packet of the server.
    'meta l4proto tcp return',
    `ct direction original meta l4proto udp ${toClientPort} goto sk-server`,
    'ct direction reply goto sk-client',
  ],
};

/** What the network itself needs: neighbor discovery, multicast membership, VRRP for floating addresses, and probes. */
const upkeep = [
  'icmpv6 type 135-136',
  'ip6 daddr ff02::/16 icmpv6 type 130-133',
  'ip6 daddr ff02::/16 icmpv6 type 143',
  'ip daddr 224.0.0.0/4 meta l4proto 2',
  'ip daddr 224.0.0.18 meta l4proto 112',
  'ip6 daddr ff02::12 meta l4proto 112',
  `ip6 saddr ${probePrefix} ip6 daddr ${probePrefix}`,
];

const auditing = [
  'jump sk-ask',
  `${isFirstPacket} jump sk-count-audited`,
  `meta mark set ${audited}`,
];

const denying = [
  // Twice, since a change of other rules may have cut the first walk through a list.
  'jump sk-ask',
  'jump sk-ask',
  'jump sk-count-denied',
  ...upkeep.map((match) => `${match} accept`),
  'tcp flags & rst != 0 accept',
  'meta mark set 0',
  'meta l4proto udp reject',
  'meta l4proto != tcp reject with icmpx type admin-prohibited',
];

const reset = 'meta l4proto tcp reject with tcp reset';

/** The reset for a bridged packet passes no NAT, so the packet gets back its first destination. */
const restoring = inBothFamilies((ip, family) =>
  Object.entries({ original: 'dnat', reply: 'snat' }).map(
    ([direction, nat]) =>
      `meta nfproto ${family} ct direction ${direction} ct status ${nat} ${ip} daddr set ct ${direction} ${ip} daddr`,
  ),
);

/** An ICMP error passes NAT, but ends only a connection that is being opened. */
const refusingByIcmp = ['tcp flags & (syn | ack) == syn ct status dnat reject'];

/** The client of a published or mapped port may have the address of an endpoint. */
function impostors(network: OverlayNetwork): string[] {
  const links = [
    ...(hasUplink(network) ? [uplinkName] : []),
    ...(network.confined ? [mappedPortsLink] : []),
  ];
  return links.flatMap((link) =>
    network.subnets.map(({ cidr }) => `iifname "${link}" ${headerOf(cidr)} saddr ${cidr} drop`),
  );
}

/** The lookups have used the mark and the priority. */
const tidying = [
  `meta mark set 0 meta priority set ${tags.checked}`,
  `ct mark & ${markText(marks.outside)} != 0 ct direction reply meta mark set ct mark`,
];

/** Invariant (P10): without `br_netfilter` the bridge would forward frames that nothing has checked. */
function guard(netns: string): KernelObject[] {
  const own = { netns, purpose: policyPurpose, table: 'bridge skein-policy' };
  const rules = [`meta priority ${tags.checked} accept`, 'ether type arp accept', 'drop'];
  return tableWith(own, { forward: filterChain(priorities.policyGuard, rules) }).map((object) =>
    object.kind === 'chain' ? { ...object, isLate: true } : object,
  );
}

/** Counts new connections by source, destination, protocol and port. A full set only counts how many it has missed. */
function flowCounts(netns: string, verdict: Verdict): KernelObject[] {
  const own = policyPlace(netns);
  const missed = `sk-flows-missed-${verdict}`;
  const sets = familySetsIn(own, bothFamilies, (family, type) => ({
    [`sk-flows-${verdict}-${family}`]: `${type} . ${type} . inet_proto`,
    [`sk-flows-${verdict}-${family}-ports`]: `${type} . ${type} . inet_proto . inet_service`,
  }));
  const counting = inBothFamilies((ip, family) => {
    const name = `sk-flows-${verdict}-${family}`;
    const destination = verdict === calledFlows ? `ct original ${ip} daddr` : `${ip} daddr`;
    const key = `${ip} saddr . ${destination} . meta l4proto`;
    const withPort = `update @${name}-ports { ${key} . th dport counter } return`;
    return [
      `meta l4proto tcp ${withPort}`,
      `meta l4proto udp ${withPort}`,
      `meta l4proto != tcp meta l4proto != udp update @${name} { ${key} counter } return`,
    ];
  });
  const rules = [
    'tcp flags & (syn | ack) != syn return',
    // No rule may be suggested for a connection of `skein explain --connect`.
    `tcp sequence ${tracedSequences} return`,
    'meta l4proto != tcp ct direction reply return',
    ...upkeep.map((match) => `${match} return`),
    ...counting,
    `counter name ${missed}`,
  ];
  return [
    { kind: 'counter', ...own, name: missed },
    ...sets.map((set) => ({ ...set, hasTimeouts: true as const, filledByRules: flowLimits })),
    ...chainsIn(own, { [`sk-count-${verdict}`]: rules }),
  ];
}
