// The rules of the host's VXLAN port that are the same for all networks. Receivers trust a source address, so only the
// host's VXLAN devices may send from its VTEP, and a frame counts only if it arrives as it was sent (ADR 17).
// member-filter.ts adds networks and members.
//
// Trap: a rule can't rely on the VNI that it sees. Any socket can pass several datagrams as one packet (UDP_SEGMENT),
// which the kernel splits after the last hook, and a rule sees only the first.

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
} as const;

/** Priorities by hook. -300 is before connection tracking, 300 after NAT. */
export const hooks = { prerouting: -300, output: -300, input: -10, forward: 0, postrouting: 300 };

/** The chains without a hook. The rules of `vxlan` and `vnis` depend on the host's networks. */
export const chains = ['arriving', 'leaving', 'impostor', 'vxlan', 'vnis'] as const;

/** `peers` is the set of the host's own VTEP and of those that are or were members of its networks. */
export const families = [
  { name: 'version4', type: 'ipv4_addr', header: 'ip', peers: 'peers4' },
  { name: 'version6', type: 'ipv6_addr', header: 'ip6', peers: 'peers6' },
] as const;

export function familyOf(address: string): (typeof families)[number] {
  return families[address.includes(':') ? 1 : 0];
}

export const dropStranger = 'counter name strangers drop';

/** Each rule with its chain, in the order of `hooks` and `chains`. */
export function underlayRules(local: string, vxlanPort: number): string[] {
  const { header, peers } = familyOf(local);
  const isVxlan = `udp dport ${vxlanPort}`;
  const isUntagged = `meta priority != ${tags.direct} meta priority != ${tags.accepted}`;
  // Only on the kinds of links that containers are behind: other links may have asymmetric routes.
  const isFromWrongLink = 'meta iifkind { "bridge", "veth" } fib saddr . iif oif missing';
  return [
    `prerouting ${isVxlan} goto arriving`,
    `output ${isVxlan} notrack`,
    // The filter of another cluster on the same port may have accepted the frame already.
    `input ${isVxlan} ${isUntagged} meta priority set ${tags.indirect}`,
    // Not earlier: there, a first fragment may be too short to contain its VNI.
    `input ${isVxlan} goto vxlan`,
    // Before Linux 5.5, postrouting can't tell whether a packet was forwarded.
    `forward ${isVxlan} meta priority set ${tags.forwarded}`,
    `postrouting ${isVxlan} goto leaving`,

    `arriving ${header} saddr @${peers} ${isFromWrongLink} ${dropStranger}`,
    `arriving ${header} daddr ${local} notrack meta priority set ${tags.direct}`,

    `leaving meta priority ${tags.forwarded} ${header} saddr ${local} goto impostor`,
    // A VXLAN device wraps an Ethernet frame, whose header stays readable; a socket's packet has none yet. The next rule
    // alone would also drop what this host's programs send through the VXLAN devices of other products.
    'leaving @ll,0,8 >= 0 accept',
    'leaving meta skuid >= 0 goto impostor',

    `impostor ${header} daddr @${peers} ${dropStranger}`,
    // For a new member that this host has not heard of.
    'impostor goto vnis',
  ];
}
