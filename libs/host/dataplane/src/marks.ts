// The marks of packets and the priorities of hooks that several features must agree on. The kernel clears a packet's mark between
// namespaces, so these marks exist only in a network's own.

/** The return path sets the mark of a connection. A packet has it too while a reply is routed. */
export const marks = {
  /** The connection came from a host's uplink, not from an endpoint. */
  outside: 0x4000_0000,
  /**
   * That was the uplink of another host, whose number is in `hostBits`.
   * Without `outside`: the connection takes an egress route.
   */
  otherHost: 0x2000_0000,
  /** Free for other uses during destination NAT. */
  hostBits: 0x1fff_ffff,
  /** From destination NAT to the forward hook: the service has no backend. Lower marks there are the number of a slot. */
  refused: 0x1_0000,
  /** Between the two chains of a policy: no rule allows the packet. No selector has this number. */
  audited: 0x200,
} as const;

/** In the order in which a packet passes them. Connection tracking is at -200. */
export const priorities = {
  /** In the host's namespace, before the member filter. */
  raw: -301,
  /** Before `br_netfilter` sees a frame. Trap: on Linux 6.1 its frames skip a bridge's forward chains of priority 0. */
  bridge: -300,
  zones: -250,
  /** The guard of the uplink. */
  guard: -160,
  returnPath: -150,
  mappedPorts: -110,
  destinationNat: -100,
  /** In the host's namespace, after the ports of Docker and CNI, which keep theirs. */
  publishedPorts: -99,
  httpsPort: -98,
  egress: -90,
  balancerFilter: -10,
  /** The check of connections to devices. */
  toDevices: -6,
  /** And the next one. */
  policy: -5,
  filter: 0,
  balancerSourceNat: 90,
  egressSourceNat: 95,
  /** Before the source NAT of other programs. */
  sourceNat: 99,
  /** In the bridge, after `br_netfilter`. */
  policyGuard: 100,
  afterNat: 200,
} as const;
