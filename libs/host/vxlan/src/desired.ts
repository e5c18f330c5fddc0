// The desired state of a host's kernel, derived from its share of the committed state. Does not access a kernel.
// Accepts any share with the fields listed here.
//
// Each network has a namespace on each host that has an endpoint on it:
//
//   container a: eth0 ──veth── v5a66507d2039 ┐
//                                            ├─ br0 ─ vxlan0 ═══ underlay, VTEP
//   container b: eth0 ──veth── vf848e059b1cb ┘
//
// - `br0` has the gateway addresses and one MAC, the same on every host, so that each endpoint's own host answers for the gateway.
// - `vxlan0` is created from the host's namespace, because it uses the underlay of the namespace that creates it.
// - The devices neither learn nor flood. Each remote endpoint has a forwarding row (MAC → VTEP) on `vxlan0` and on the bridge, and a neighbor
//   row (address → MAC) on `br0`, from which the kernel answers ARP. It answers only if the bridge has the row too.
// - Only a network with `multicast` sends broadcasts to other hosts: a copy to each VTEP.

import { address, cidr, cidrText, contains, formatAddress, parsePrefixedAddress } from '@skein/ip';
import { memberOf, type Member } from './members';
import { gatewayMac, sourceName, vethName } from './names';
import { probeOf, probePort, type Probe } from './probe';
import { sourceOf, type Source } from './sources';

export interface OverlayShare {
  readonly hosts: readonly { readonly id: string; readonly vtep: string }[];
  readonly networks: readonly {
    readonly id: string;
    readonly vni: number;
    readonly mtu: number;
    readonly subnets: readonly { readonly cidr: string; readonly gateway: string }[];
    readonly onHostLoss?: 'fence' | undefined;
    readonly multicast?: true | undefined;
  }[];
  readonly endpoints: readonly OverlayEndpoint[];
}

export interface OverlayEndpoint {
  readonly id: string;
  readonly networkId: string;
  readonly host: string;
  readonly addresses: readonly string[];
  readonly mac: string;
  readonly sandbox?:
    { readonly netns: string; readonly interface?: string | undefined } | undefined;
  readonly engine?: 'docker' | undefined;
}

/** Settings of one host. */
export interface OverlaySettings {
  readonly vtep: string;
  readonly vxlanPort: number;
  /** Prefix for the names of the networks' namespaces, followed by the VNI. */
  readonly netnsPrefix: string;
  /** Whether each network has a probe. Needs IPv6 in the kernel. Default: false. */
  readonly hasProbes?: boolean;
  /**
   * Addresses with prefix length that the bridges of all networks on all hosts have in addition to their gateways.
   * Default: none.
   */
  readonly anycast?: readonly string[];
  /**
   * Whether endpoints may send only from their own addresses, and networks accept frames only from hosts with
   * endpoints in them. Default: false.
   */
  readonly filtersSources?: boolean;
}

/** An endpoint of this host with a sandbox, or with an engine that connects it to one. */
export interface DesiredEndpoint {
  readonly id: string;
  readonly veth: string;
  readonly mac: string;
  readonly mtu: number;
  /** With prefix length, in canonical text. */
  readonly addresses: readonly string[];
  /**
   * Destinations that are reached without a gateway, in the format of `ip route`: the network's other subnets, and
   * addresses that all networks have, such as `169.254.83.107 metric 100`. The metric differs between networks, so
   * that another one takes over if the endpoint leaves a network.
   */
  readonly routes: readonly string[];
  /** Null until its engine has reported the sandbox. */
  readonly sandbox: string | null;
  /** Absent: the next free `ethN`. */
  readonly interface?: string;
  /**
   * For an engine's endpoint: the name of the veth's other end in the host's namespace, from which the engine moves
   * it.
   */
  readonly source?: string;
}

/** Where frames for a MAC are sent: to a bridge port, and for another host to its VTEP. */
export interface ForwardingRow {
  readonly port: string;
  readonly vtep: string | null;
}

export interface DesiredNetwork {
  readonly id: string;
  readonly netns: string;
  readonly vni: number;
  readonly mtu: number;
  readonly local: string;
  readonly vxlanPort: number;
  readonly gatewayMac: string;
  readonly gateways: readonly string[];
  /** Addresses with prefix length that all networks have. */
  readonly anycast?: readonly string[];
  /** Canonical prefixes. */
  readonly subnets: readonly string[];
  readonly endpoints: readonly DesiredEndpoint[];
  readonly fdb: ReadonlyMap<string, ForwardingRow>;
  readonly neighbors: ReadonlyMap<string, string>;
  /** Its ports are blocked unless a guard in the kernel allows them. */
  readonly isFenced?: true;
  readonly probe?: Probe;
  /**
   * VTEPs that get a copy of each broadcast frame: those of hosts with endpoints in the network. Absent: broadcasts
   * stay on their host.
   */
  readonly flood?: ReadonlySet<string>;
  /** The sources from which each port may send. Absent: any. */
  readonly sources?: ReadonlyMap<string, Source>;
  /** The filter is not read, and assumed to be correct. */
  readonly trustsFilter?: true;
}

export interface DesiredUnderlay {
  readonly vxlanPort: number;
  /** The host's own VTEP. Frames to it are excluded from connection tracking. */
  readonly local: string;
  readonly vnis: ReadonlySet<number>;
  readonly members: ReadonlySet<Member>;
}

export interface Desired {
  /** VTEPs of the other hosts, by host id. */
  readonly vteps: ReadonlyMap<string, string>;
  /** By name of their namespace. */
  readonly networks: ReadonlyMap<string, DesiredNetwork>;
  /** The hosts from which frames are accepted. Null: no filter is needed. */
  readonly underlay?: DesiredUnderlay | null;
}

export const bridgeName = 'br0';
export const vxlanName = 'vxlan0';
/** The MAC of forwarding rows for broadcasts, and for MACs without a row. */
export const everybody = '00:00:00:00:00:00';

/** Throws on invalid addresses: a share contains only committed, validated state. */
export function desiredOf(share: OverlayShare, self: string, settings: OverlaySettings): Desired {
  return new DesiredState(self, settings).of(share);
}

/** A network with the data from which it was derived. */
interface Derived {
  readonly network: OverlayShare['networks'][number];
  readonly endpoints: readonly OverlayEndpoint[];
  readonly desired: DesiredNetwork;
  /** VTEPs of the other hosts with endpoints in the network. */
  readonly vteps: ReadonlySet<string>;
}

/** Derives one share after another. Networks that have not changed are not derived again and stay the same objects. */
export class DesiredState {
  #vteps: ReadonlyMap<string, string> = new Map();
  /** By network. */
  #derived = new Map<string, Derived>();

  constructor(
    private readonly self: string,
    private readonly settings: OverlaySettings,
  ) {}

  of(share: OverlayShare): Desired {
    const { self, settings } = this;
    const others = share.hosts.filter(({ id }) => id !== self);
    const vteps = new Map(others.map(({ id, vtep }) => [id, canonical(vtep)]));
    const known = isSameMap(vteps, this.#vteps) ? this.#derived : new Map<string, Derived>();
    const byNetwork = endpointsByNetwork(share.endpoints);
    const derived = new Map<string, Derived>();
    for (const network of share.networks) {
      const endpoints = byNetwork.get(network.id) ?? [];
      const before = known.get(network.id);
      const isSame = before?.network === network && isSameList(before.endpoints, endpoints);
      derived.set(network.id, isSame ? before : this.#derive(network, endpoints, vteps));
    }
    this.#vteps = vteps;
    this.#derived = derived;
    const all = [...derived.values()];
    const networks = new Map(all.map(({ desired }) => [desired.netns, desired]));
    if (settings.filtersSources !== true) return { vteps, networks };
    const vnis = new Set(all.map(({ network }) => network.vni));
    const members = new Set(
      all.flatMap((each) => [...each.vteps].map((vtep) => memberOf(each.network.vni, vtep))),
    );
    const { vxlanPort } = settings;
    const underlay = { vxlanPort, local: canonical(settings.vtep), vnis, members };
    return { vteps, networks, underlay: vnis.size === 0 ? null : underlay };
  }

  /** Call when `changeRows` has changed a network in place: it no longer matches the endpoints it was derived from. */
  forget(networkId: string): void {
    this.#derived.delete(networkId);
  }

  #derive(
    network: OverlayShare['networks'][number],
    endpoints: readonly OverlayEndpoint[],
    vteps: ReadonlyMap<string, string>,
  ): Derived {
    const { self, settings } = this;
    const netns = `${settings.netnsPrefix}${network.vni}`;
    const local = endpoints.filter((endpoint) => endpoint.host === self);
    const remote = endpoints.filter((endpoint) => endpoint.host !== self);
    const subnets = network.subnets.map((subnet) => cidrText(cidr(subnet.cidr)));
    const { anycast = [] } = settings;
    const link = { vni: network.vni, mtu: network.mtu, subnets, anycast };
    const plugged = local.flatMap((endpoint) => pluggedEndpoint(link, endpoint));
    const fdb = new Map<string, ForwardingRow>();
    for (const { mac, veth } of plugged) fdb.set(mac, { port: veth, vtep: null });
    const neighbors = new Map<string, string>();
    const probe = settings.hasProbes === true ? probeOf(self) : null;
    if (probe !== null) fdb.set(probe.mac, { port: probePort, vtep: null });
    for (const { host, mac, addresses } of remote) {
      const vtep = vteps.get(host);
      // A share contains every host of its endpoints. Without a host there is no VTEP, so the endpoint gets no row.
      if (vtep === undefined) continue;
      fdb.set(mac, { port: vxlanName, vtep });
      for (const text of addresses) neighbors.set(bareAddress(text), mac);
    }
    for (const host of probe === null ? [] : new Set(remote.map((each) => each.host))) {
      const vtep = vteps.get(host);
      if (vtep === undefined) continue;
      const other = probeOf(host);
      fdb.set(other.mac, { port: vxlanName, vtep });
      neighbors.set(other.address, other.mac);
    }
    const desired: DesiredNetwork = {
      id: network.id,
      netns,
      vni: network.vni,
      mtu: network.mtu,
      local: canonical(settings.vtep),
      vxlanPort: settings.vxlanPort,
      gatewayMac: gatewayMac(network.id),
      gateways: [...network.subnets.map(gatewayWithPrefix), ...anycast],
      ...(anycast.length === 0 ? {} : { anycast }),
      subnets,
      endpoints: plugged,
      fdb,
      neighbors,
      ...(network.onHostLoss === 'fence' ? { isFenced: true } : {}),
      ...(probe === null ? {} : { probe }),
      ...(network.multicast === true ? { flood: vtepsOf(remote, vteps) } : {}),
      ...(settings.filtersSources === true ? { sources: sourcesIn(plugged, probe) } : {}),
    };
    return { network, endpoints, desired, vteps: vtepsOf(remote, vteps) };
  }
}

function isSameMap(one: ReadonlyMap<string, string>, other: ReadonlyMap<string, string>): boolean {
  return one.size === other.size && [...one].every(([key, value]) => other.get(key) === value);
}

function isSameList<Item>(one: readonly Item[], other: readonly Item[]): boolean {
  return one.length === other.length && one.every((item, at) => item === other[at]);
}

function vtepsOf(
  endpoints: readonly OverlayEndpoint[],
  vteps: ReadonlyMap<string, string>,
): Set<string> {
  return new Set(endpoints.flatMap(({ host }) => vteps.get(host) ?? []));
}

function sourcesIn(
  endpoints: readonly DesiredEndpoint[],
  probe: Probe | null,
): ReadonlyMap<string, Source> {
  const ofProbe = probe === null ? [] : [sourceOf(probePort, probe.mac, [probe.address])];
  const all = [...ofProbe, ...endpoints.map(sourceOfEndpoint)];
  return new Map(all.map((source) => [source.port, source]));
}

function endpointsByNetwork(all: readonly OverlayEndpoint[]): Map<string, OverlayEndpoint[]> {
  const byNetwork = new Map<string, OverlayEndpoint[]>();
  for (const endpoint of all) {
    const known = byNetwork.get(endpoint.networkId);
    if (known === undefined) byNetwork.set(endpoint.networkId, [endpoint]);
    else known.push(endpoint);
  }
  return byNetwork;
}

function gatewayWithPrefix(subnet: { readonly cidr: string; readonly gateway: string }): string {
  return `${canonical(subnet.gateway)}/${cidr(subnet.cidr).prefixLength}`;
}

/** The source that its port may use. */
export function sourceOfEndpoint({ veth, mac, addresses }: DesiredEndpoint): Source {
  return sourceOf(veth, mac, addresses.map(bareAddress));
}

/** Empty for an endpoint with neither sandbox nor engine: it needs nothing in the kernel. */
export function pluggedEndpoint(
  { vni, mtu, subnets, anycast = [] }: Pick<DesiredNetwork, 'vni' | 'mtu' | 'subnets' | 'anycast'>,
  endpoint: OverlayEndpoint,
): DesiredEndpoint[] {
  const { sandbox, engine } = endpoint;
  if (sandbox === undefined && engine === undefined) return [];
  const addresses = endpoint.addresses.map(prefixed);
  const hasFamilyOf = (text: string): boolean =>
    addresses.some(({ address: own }) => own.family === address(bareAddress(text)).family);
  const otherSubnets = subnets.filter((subnet) => {
    const isOwn = addresses.some(({ address: own }) => contains(cidr(subnet), own));
    return !isOwn && hasFamilyOf(subnet);
  });
  // An engine sets the routes of its containers itself.
  const shared = engine === undefined ? anycast.filter(hasFamilyOf) : [];
  return [
    {
      id: endpoint.id,
      veth: vethName(endpoint.id),
      mac: endpoint.mac,
      mtu,
      addresses: addresses.map(({ text }) => text),
      routes: [...otherSubnets, ...shared.map((text) => `${bareAddress(text)} metric ${vni}`)],
      sandbox: sandbox?.netns ?? null,
      ...(sandbox?.interface === undefined ? {} : { interface: sandbox.interface }),
      ...(engine === undefined ? {} : { source: sourceName(endpoint.id) }),
    },
  ];
}

function prefixed(text: string) {
  const result = parsePrefixedAddress(text);
  if (!result.ok) throw new Error(`'${text}' is no address with a prefix length`);
  const { address: own, prefixLength } = result.value;
  return { address: own, text: `${formatAddress(own)}/${prefixLength}` };
}

/** IPv4 addresses have only one textual form, so most need no parsing. */
export function bareAddress(text: string): string {
  const bare = text.slice(0, text.indexOf('/'));
  return bare.includes(':') ? canonical(bare) : bare;
}

function canonical(text: string): string {
  return formatAddress(address(text));
}
