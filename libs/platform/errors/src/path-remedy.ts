// What is wrong with a path between two hosts and what to do, in the same words for every command.

/** A cluster may have other ports than the default ones. */
const openPorts = (ports: string): string =>
  `by default, run \`skein firewall open ${ports}\` on both hosts`;

const remedies = {
  ok: 'frames of all sizes arrive',
  damaged: 'frames arrive damaged: check checksum offloading on the path',
  small: 'only small frames arrive: the MTU of the underlay is lower than that of the network',
  none: `no frames arrive: check the underlay and its firewalls for the VXLAN port (UDP); ${openPorts('4789/udp')}`,
};

interface ProbedPath {
  readonly state: keyof typeof remedies;
  /** The largest MTU that worked, if only small frames arrive. */
  readonly mtu?: number | undefined;
  /** The network's name. */
  readonly network: string;
  /** Absent: clear. */
  readonly path?: 'encrypted' | 'relayed' | undefined;
}

const silentTunnel = {
  encrypted: `no frames arrive through the tunnel: check the firewalls for its two ports (UDP); ${openPorts('51830/udp 51831/udp')}; if hosts behind NAT have no relay, mark one: \`skein host relay HOST\``,
  relayed:
    'no frames arrive through the relay: both hosts must reach it, at its two tunnel ports (UDP) or at its gateway',
};

export function pathRemedy({ state, mtu, network, path }: ProbedPath): string {
  if (state === 'none' && path !== undefined) return silentTunnel[path];
  if (mtu === undefined) return remedies[state];
  // This lasts only in networks with a configured MTU. For others the agents set a measured one.
  return `frames larger than an MTU of ${mtu} are lost: fix the underlay, or run \`skein network update ${network} --mtu auto\``;
}

/** For frames that a source filter has dropped. */
export const spoofingRemedy =
  'a container that routes or shares an address needs `skein endpoint update NETWORK NAME --allow-address ADDRESS`';

/** Shown with a path that was traced without a connection. */
export const notCheckedText =
  "Not checked: names inside the container, whether a server listens, and firewalls other than Skein's.";
