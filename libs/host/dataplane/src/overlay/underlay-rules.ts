// The rules of the host's VXLAN port that are the same for all networks. Receivers trust a source address, so only the
// host's VXLAN devices may send from its VTEP, and a frame counts only if it arrives as it was sent (ADR 17).
// member-filter.ts adds networks and members.
//
// Trap: a rule can't rely on the VNI that it sees. Any socket can pass several datagrams as one packet (UDP_SEGMENT),
// which the kernel splits after the last hook, and a rule sees only the first.

import { isQuotable } from '../link-match';
import type { OverlaySettings } from '../share';
import { filterChain, type Chains } from '../tables';
import { localAddressOf } from './paths';

/**
 * What the rules have found out about a packet. It is kept in the packet's priority, because the kernel clears the mark
 * when a frame enters a network's namespace. The last four bits, by which queues choose a band, stay 0.
 */
export const tags = {
  /** Addressed to the VTEP and its VXLAN port before any NAT. */
  direct: '534b:10',
  /** Reached the port at another address, or through NAT. */
  indirect: '534b:20',
  /** Direct, and from a member of its network. */
  accepted: '534b:30',
  forwarded: '534b:40',
  /** From a port of Docker's bridge that may only reply, and from one of an unknown container. */
  confined: '534b:50',
  unclassified: '534b:60',
  /** In a network's namespace: it has passed the policy. */
  checked: '534b:f0',
} as const;

/** `peers` is the set of the host's own VTEP and of those that are or were members of its networks. */
export const families = [
  { name: 'sk-version4', type: 'ipv4_addr', header: 'ip', peers: 'sk-peers4' },
  { name: 'sk-version6', type: 'ipv6_addr', header: 'ip6', peers: 'sk-peers6' },
] as const;

export function familyOf(address: string): (typeof families)[number] {
  return families[address.includes(':') ? 1 : 0];
}

export const strangers = 'sk-strangers';
export const dropStranger = `counter name ${strangers} drop`;

/** Returns the matches for packets in which a local container forges the address of a peer. */
function forgedSources(settings: OverlaySettings): string[] {
  const { lacksFib, underlayVeth } = settings;
  const vtep = localAddressOf(settings);
  const { header, peers } = familyOf(vtep);
  // Only on the kinds of links that containers are behind: other links may have asymmetric routes.
  const fromContainer = `meta iifkind { "bridge", "veth" } ${header} saddr`;
  if (!lacksFib) return [`fib saddr . iif oif missing ${fromContainer} @${peers}`];
  // Without the routes, no such link is trusted, except the one of a host that is a container.
  if (underlayVeth === undefined || !isQuotable(underlayVeth))
    return [`${fromContainer} @${peers}`];
  return [`iifname != "${underlayVeth}" ${fromContainer} @${peers}`, `${fromContainer} ${vtep}`];
}

/**
 * The rules by chain. In each hook, those for real frames come first. Two more chains list the host's networks: `sk-vxlan` checks their frames
 * against their members, and `sk-vnis` drops them.
 * The priority -300 is before connection tracking, and 300 after NAT.
 */
export function underlayRules(settings: OverlaySettings): Chains {
  const { vxlanPort } = settings;
  const local = localAddressOf(settings);
  const { header, peers } = familyOf(local);
  const isVxlan = `udp dport ${vxlanPort}`;
  // A VXLAN device wraps an Ethernet frame, whose header stays readable; a socket's packet has none yet. Asking only for
  // a socket would also drop what this host's programs send through the VXLAN devices of other products.
  const isFromDevice = `meta priority != ${tags.forwarded} @ll,0,8 >= 0`;
  return {
    prerouting: filterChain(-300, [`${isVxlan} goto sk-arriving`]),
    output: filterChain(-300, [`${isVxlan} notrack`]),
    input: filterChain(-10, [
      // Not earlier: there, a first fragment may be too short to contain its VNI.
      `${isVxlan} meta priority ${tags.direct} goto sk-vxlan`,
      // The filter of another cluster on the same port may have accepted the frame already.
      `${isVxlan} meta priority != ${tags.accepted} meta priority set ${tags.indirect} goto sk-vnis`,
    ]),
    // Before Linux 5.5, postrouting can't tell whether a packet was forwarded.
    forward: filterChain(0, [`${isVxlan} meta priority set ${tags.forwarded}`]),
    postrouting: filterChain(300, [
      `${isVxlan} ${isFromDevice} accept`,
      `${isVxlan} goto sk-leaving`,
    ]),
    'sk-arriving': [
      ...forgedSources(settings).map((match) => `${match} ${dropStranger}`),
      `${header} daddr ${local} notrack meta priority set ${tags.direct} accept`,
    ],
    'sk-leaving': [
      `meta priority ${tags.forwarded} ${header} saddr ${local} goto sk-impostor`,
      `meta priority != ${tags.forwarded} meta skuid >= 0 goto sk-impostor`,
    ],
    'sk-impostor': [
      `${header} daddr @${peers} ${dropStranger}`,
      // For a new member that this host has not heard of.
      'goto sk-vnis',
    ],
  };
}
