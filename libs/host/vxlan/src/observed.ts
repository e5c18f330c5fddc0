// The state of a kernel, as far as it concerns Skein, in the same terms as desired.ts. An adapter reads it. `settled`
// returns the state after everything desired has been programmed.

import type { Member } from './members';
import type { Source } from './sources';
import { bridgeName, everybody, type Desired, type DesiredNetwork } from './desired';

export interface ObservedPort {
  readonly master: string | null;
  readonly mtu: number;
  readonly isUp: boolean;
  readonly learning: boolean;
  readonly flood: boolean;
  readonly neighSuppress: boolean;
}

export interface ObservedVxlan extends ObservedPort {
  readonly vni: number;
  readonly local: string;
  readonly vxlanPort: number;
  readonly macLearning: boolean;
}

export interface ObservedVeth extends ObservedPort {
  readonly index: number;
  /** Interface index of the other end, in its own namespace. */
  readonly peerIndex: number;
}

export interface ObservedRow {
  /** Port of the bridge's row. Null: the bridge has none. */
  readonly port: string | null;
  /**
   * The destinations in the VXLAN device's row. Rows of other programs may have more than a VTEP (`192.0.2.9 port
   * 77`), or something else (`nhid 7`).
   */
  readonly vteps: readonly string[];
}

export interface ObservedFilter {
  /** The MTU of its rules. Null: the rules are incomplete. */
  readonly mtu: number | null;
  /** Sources of the ports whose rules are complete. */
  readonly sources: ReadonlyMap<string, Source>;
  /** Frames with a wrong source that it has dropped since it was created. */
  readonly dropped: number;
}

export interface ObservedNetwork {
  readonly netns: string;
  readonly bridge: { readonly mac: string; readonly mtu: number; readonly isUp: boolean } | null;
  readonly vxlan: ObservedVxlan | null;
  readonly veths: ReadonlyMap<string, ObservedVeth>;
  readonly gateways: ReadonlySet<string>;
  readonly fdb: ReadonlyMap<string, ObservedRow>;
  readonly neighbors: ReadonlyMap<string, string>;
  /** Bridged frames also pass the IP firewall hooks, and this can be changed. Read together with guard and filter. */
  readonly hasBridgeNetfilter?: true;
  /** Whether a guard exists, open or closed. Read only if one is needed. */
  readonly hasGuard?: boolean;
  /** Read only if one is needed. */
  readonly filter?: ObservedFilter;
  /** The probe, if both ends are up and in the right place. */
  readonly probe?: { readonly mac: string; readonly address: string; readonly mtu: number };
}

export interface ObservedInterface {
  readonly name: string;
  readonly index: number;
  readonly peerIndex: number | null;
  readonly mac: string;
  readonly mtu: number;
  readonly isUp: boolean;
  readonly addresses: readonly string[];
}

export interface ObservedSandbox {
  readonly interfaces: readonly ObservedInterface[];
  /** Destinations of IPv4 routes. */
  readonly routes: ReadonlySet<string>;
}

export interface ObservedUnderlay {
  /** The port of its rules. Null: the rules are incomplete. */
  readonly vxlanPort: number | null;
  readonly local: string | null;
  readonly vnis: ReadonlySet<number>;
  readonly members: ReadonlySet<Member>;
  /** VTEPs to which only the host's VXLAN devices can send. Absent: at least those of all members. */
  readonly peers?: ReadonlySet<string>;
  /** Packets that it has dropped since it was created. */
  readonly dropped: number;
}

export interface Observed {
  readonly networks: ReadonlyMap<string, ObservedNetwork>;
  /** Read only if filters are needed. Null: there is none. */
  readonly underlay?: ObservedUnderlay | null;
  /** By path. Sandboxes that were not read are missing here and stay unchanged. */
  readonly sandboxes: ReadonlyMap<string, ObservedSandbox | 'missing'>;
}

const settledPort = {
  master: bridgeName,
  isUp: true,
  learning: false,
  flood: false,
  neighSuppress: false,
};

/**
 * The kernel's state once all of `desired` is programmed, except for the veths in `unplugged`. Sandboxes count as not
 * read, and interface indexes as unknown (0).
 */
export function settled(
  desired: Desired,
  unplugged: ReadonlySet<string> = new Set<string>(),
): Observed {
  return {
    networks: new Map(
      [...desired.networks].map(([netns, network]) => [netns, settledNetwork(network, unplugged)]),
    ),
    sandboxes: new Map(),
    ...(desired.underlay === undefined
      ? {}
      : { underlay: desired.underlay === null ? null : { ...desired.underlay, dropped: 0 } }),
  };
}

function settledNetwork(network: DesiredNetwork, unplugged: ReadonlySet<string>): ObservedNetwork {
  return {
    netns: network.netns,
    bridge: { mac: network.gatewayMac, mtu: network.mtu, isUp: true },
    vxlan: {
      ...settledPort,
      neighSuppress: true,
      mtu: network.mtu,
      vni: network.vni,
      local: network.local,
      vxlanPort: network.vxlanPort,
      macLearning: false,
    },
    veths: new Map(
      network.endpoints
        .filter(({ veth }) => !unplugged.has(veth))
        .map(({ veth, mtu }) => [veth, { ...settledPort, mtu, index: 0, peerIndex: 0 }]),
    ),
    gateways: new Set(network.gateways),
    fdb: settledRows(network, unplugged),
    neighbors: network.neighbors,
    ...(network.isFenced === true ? { hasGuard: true } : {}),
    ...(network.sources === undefined
      ? {}
      : { filter: settledFilter(network.mtu, network.sources, unplugged) }),
    ...(network.probe === undefined ? {} : { probe: { ...network.probe, mtu: network.mtu } }),
  };
}

function settledFilter(
  mtu: number,
  sources: ReadonlyMap<string, Source>,
  unplugged: ReadonlySet<string>,
): ObservedFilter {
  const plugged = [...sources].filter(([port]) => !unplugged.has(port));
  return { mtu, sources: new Map(plugged), dropped: 0 };
}

const noVteps: readonly string[] = [];

function settledRows(
  { fdb, flood }: DesiredNetwork,
  unplugged: ReadonlySet<string>,
): Map<string, ObservedRow> {
  const settledFdb = new Map<string, ObservedRow>();
  if (flood !== undefined && flood.size > 0) {
    settledFdb.set(everybody, { port: null, vteps: [...flood] });
  }
  for (const [mac, { port, vtep }] of fdb) {
    if (unplugged.has(port)) continue;
    settledFdb.set(mac, { port, vteps: vtep === null ? noVteps : [vtep] });
  }
  return settledFdb;
}
