// Everything that Skein keeps in a kernel, as plain data. The same types describe what is wanted and what was found.
// Addresses are in canonical text, MACs in lower case.

/** The `netns` of objects in the host's own namespace. Other values: the name of a network's namespace, or the path of a sandbox. */
export const hostNetns = 'host';
/** The namespace with the host's WireGuard devices. */
export const tunnelNetns = (netnsPrefix: string): string => `${netnsPrefix}tunnel`;
export const isTunnelNetns = (netns: string): boolean => netns.endsWith(tunnelNetns(''));
/** Where the other end of a veth, or an underlay, was found if it is not in the expected namespace. */
export const otherNetns = 'another namespace';

interface Base {
  readonly netns: string;
  /** The name under which its repairs are counted. Default: its kind. */
  readonly purpose?: string;
  /** The endpoint that fails if this can't be programmed. */
  readonly endpointId?: string;
  /** It may be missing, because another program decides about it. It is created only together with a link that it needs. */
  readonly isOptional?: true;
  /** A table in another namespace that filters what it carries. It is put only after that table is written. */
  readonly filteredBy?: { readonly netns: string; readonly table: string };
}

/** A namespace with `lo` up, mounted on a file as by `ip netns add`. Its links are deleted before it, so that their VNI is free at once. */
export interface Namespace extends Base {
  readonly kind: 'namespace';
}

/** A setting that the kernel lacks or does not let Skein change counts as set, unless it `isRequired`. */
export interface Sysctl extends Base {
  readonly kind: 'sysctl';
  /** The path below /proc/sys. */
  readonly name: string;
  readonly value: string;
  readonly isRequired?: true;
  /** The link whose setting it is. */
  readonly device?: string;
  /** It is a setting of the other end of `device`, which is in the host's namespace. */
  readonly isOfHostEnd?: true;
}

export type Family = 'ipv4' | 'ipv6';

/**
 * The host forwards packets of this family. Skein leaves the switch that other programs look at off (`ip_forward`, and IPv6's
 * `default/forwarding`), so it can always tell whether the host would forward without Skein.
 */
export interface Forwarding extends Base {
  readonly kind: 'forwarding';
  readonly family: Family;
  readonly isOn: boolean;
  /** The devices to other machines from which the host forwards only because of Skein. None if another program has turned forwarding on. */
  readonly devices: readonly LanDevice[];
}

export interface LanDevice {
  readonly name: string;
  readonly index: number;
  readonly isBridge: boolean;
}

/** The group of the links in a network's namespace. `deploy/skein-cleanup` deletes them by it. */
export const linkGroup = 83;

/** The start of the names of Skein's links in the host's namespace that lead to networks. */
export const hostLinkPrefix = 'skup';

/** Links have no IPv6 link-local address. */
interface LinkBase extends Base {
  readonly kind: 'link';
  readonly name: string;
  readonly mtu: number;
  /** The largest packet before segmentation and after reassembly, for IPv4 and IPv6 (BIG TCP). Absent: left as it is. */
  readonly gsoMaxBytes?: number;
}

export interface Bridge extends LinkBase {
  readonly type: 'bridge';
  /** Setting it, even to the same value, deletes the neighbor entries. */
  readonly mac: string;
  readonly isUp: boolean;
}

/** It stays down until it is a port. */
export interface Vxlan extends LinkBase {
  readonly type: 'vxlan';
  readonly vni: number;
  /** Setting it deletes the neighbor entries. Absent: left as it is. */
  readonly mac?: string;
  /** The namespace of its UDP socket, with which the kernel deletes it. Absent: the host's. */
  readonly underlay?: string;
  /** Absent: the route chooses the source, which is IPv4. */
  readonly local?: string;
  readonly udpPort: number;
  readonly isLearning: boolean;
}

/**
 * A device of the kernel's module, or else of the program wireguard-go. It is always up. The last
 * four characters of its name differ from those of the namespace's other devices.
 */
export interface Wireguard extends LinkBase {
  readonly type: 'wireguard';
  /** In base64, as all keys. The adapter looks up the private key, which is in no object. */
  readonly publicKey: string;
  readonly port: number;
  /** The namespace of its UDP socket. Absent: the host's. The kernel does not tell it, so it is never compared. */
  readonly underlay?: string;
  /** Only in found state. */
  readonly isDown?: true;
}

export interface Veth extends LinkBase {
  readonly type: 'veth';
  /** Used only to create it. */
  readonly mac?: string;
  /** Absent: it stays down until it is a port. */
  readonly isUp?: boolean;
  /** Absent in a found link if its other end was not looked for, or if the expected namespace does not exist. */
  readonly peer?: VethPeer;
}

/** How the other end of a veth is created. */
export interface VethPeer {
  readonly netns: string;
  /** `eth%d` takes the first free number. In the host's namespace, a link of this name is a leftover and is deleted first. */
  readonly name: string;
  readonly mac: string;
  /** A container engine moves it between namespaces, so it may be anywhere. */
  readonly isMovable?: true;
}

/** Only in found state: a link of a type that Skein does not create. */
export interface OtherLink extends LinkBase {
  readonly type: 'other';
}

export type Link = Bridge | Vxlan | Wireguard | Veth | OtherLink;

/** A peer of a WireGuard device. It is added only after the firewall of its namespace is written. */
export interface Peer extends Base {
  readonly kind: 'peer';
  readonly device: string;
  readonly publicKey: string;
  /** With prefix length, in any order. An address belongs to one peer of a device. */
  readonly allowed: readonly string[];
  /** `192.0.2.1:51830` or `[2001:db8::1]:51830`. WireGuard changes it when the peer roams: see `needsEndpoint`. */
  readonly endpoint?: string;
  readonly keepaliveSeconds?: number;
  /** Only in found state. */
  readonly status?: PeerStatus;
}

export interface PeerStatus {
  /** By the wall clock. Absent: there was none. */
  readonly lastHandshakeMs?: number;
  /** The last handshake is younger than `sessionMs`. */
  readonly hasSession: boolean;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

/** WireGuard uses the keys of a handshake for this long. While there is traffic, it repeats the handshake every two minutes. */
export const sessionMs = 180_000;

/** A link as a port of a bridge. It is up only after the firewall of its namespace is written. */
export interface Port extends Base {
  readonly kind: 'port';
  readonly device: string;
  readonly bridge: string;
  readonly isUp: boolean;
  readonly isLearning: boolean;
  readonly isFlooding: boolean;
  readonly suppressesNeighbors: boolean;
  /** Frames may leave by the port on which they came. Default: false. */
  readonly isHairpin?: boolean;
  /** No frame passes between two such ports. Default: false. */
  readonly isIsolated?: boolean;
  /**
   * Gratuitous ARP and unsolicited advertisements leave by it, although it suppresses neighbors.
   * Default: false. Absent in found state: the kernel is older than Linux 7.2, and ignores it.
   */
  readonly forwardsAnnouncements?: boolean;
}

/**
 * The other end of a veth, whatever its name, with `lo` up beside it. Its sandbox belongs to a container runtime, or is the host's
 * namespace. So further addresses and routes stay, and only Skein's own routes with a gateway are ever removed.
 */
export interface PeerInterface extends Base {
  readonly kind: 'interface';
  /** The veth in `netns`. */
  readonly device: string;
  /** Where the interface is. Null while only its engine knows: then nothing is changed. */
  readonly sandbox: string | null;
  readonly mac: string;
  readonly mtu: number;
  readonly gsoMaxBytes?: number;
  readonly isUp: boolean;
  /** The bridge whose port it is. Absent: left as it is. */
  readonly bridge?: string | undefined;
  /** With prefix length. */
  readonly addresses: readonly string[];
  /** Found state lists all routes of the sandbox's main table, through any of its interfaces. Only Skein's have their gateway. */
  readonly routes: readonly Destination[];
}

export interface Destination {
  /** Always with prefix length. */
  readonly prefix: string;
  /** Used only to create the route. Without it, a sandbox's route with a gateway comes after all others to its prefix. */
  readonly metric?: number;
  readonly gateway?: string;
}

/** IPv6 addresses skip duplicate address detection: the store guarantees that they are unique. Link-scope addresses are not read. */
export interface Address extends Base {
  readonly kind: 'address';
  readonly device: string;
  /** With prefix length. */
  readonly address: string;
}

/** Marks Skein's routing rules, and its routes that `isMarked`. Those of other programs are not read. */
export const routeProtocol = 83;

/** Tables above 255 have another mark. An agent finds what an earlier one has left by these. */
export const protocolOf = (routeTable = 0): number => routeProtocol + Number(routeTable > 255);
export const mainTable = 254;

/** The others may exist already: the kernel adds one for the subnet of each address. */
export function isMarked(route: Pick<Route, 'gateway' | 'routeTable' | 'source'>): boolean {
  return (route.gateway ?? route.routeTable ?? route.source) !== undefined;
}

/** Its gateway need not be in a subnet of the device. */
export interface Route extends Base, Destination {
  readonly kind: 'route';
  readonly device: string;
  /** An address of the device with which the kernel deletes the route. */
  readonly address?: string;
  /** The source of packets that have none yet: a /32 of the device. A prefix has only one such route, which changes without a gap. */
  readonly source?: string;
  /** Absent: the main table. In others a prefix has only one route, which changes without a gap. */
  readonly routeTable?: number;
  /** Absent: that of the device. */
  readonly mtu?: number;
  /** `device` is a port of a bridge. The route exists only while that is up. Never read. */
  readonly isOnPort?: true;
  /** It is a route of the other end of `device`, which is in the host's namespace. It has a gateway. */
  readonly isOfHostEnd?: true;
}

/** The packets that match are routed by another table, if that has a route for them. */
export interface RoutingRule extends Base {
  readonly kind: 'rule';
  readonly family: Family;
  readonly priority: number;
  /** The bits of `mask` in their mark have this value. */
  readonly mark?: number;
  /** Default: all bits. */
  readonly mask?: number;
  /** They have arrived on this device. */
  readonly fromDevice?: string;
  readonly routeTable: number;
}

/** A permanent neighbor entry. Learned ones are not read. */
export interface Neighbor extends Base {
  readonly kind: 'neighbor';
  readonly device: string;
  /** `device` is the other end of this veth, in the same namespace. */
  readonly otherEndOf?: string;
  /** As in a route. */
  readonly isOnPort?: true;
  readonly address: string;
  readonly mac: string;
}

/** The static forwarding rows of one MAC: that of the namespace's bridge, and that of its VXLAN device. */
export interface ForwardingRow extends Base {
  readonly kind: 'fdb';
  readonly mac: string;
  /** The port in the bridge's row. Null in found state: the bridge has no row. */
  readonly port: string | null;
  /** The bridge passes frames for the MAC to its own namespace, and not to the port. */
  readonly isLocal?: true;
  /** The row of the VXLAN device. Absent: it has none. */
  readonly tunnel?: TunnelRow;
  /** Only in found state: further VXLAN devices with a row. */
  readonly otherDevices?: readonly string[];
}

export interface TunnelRow {
  readonly device: string;
  /** A VTEP. A row of another program may have more (`192.0.2.9 port 77`), several (`192.0.2.8, 192.0.2.9`) or something else (`nhid 7`). */
  readonly destination: string;
}

/** One destination of the VXLAN device's row for the MAC 00:00:00:00:00:00: it gets a copy of each broadcast. */
export interface FloodRow extends Base, TunnelRow {
  readonly kind: 'flood';
}

/**
 * The cache of the fast path watches what arrives at this device and leaves by it, and forwards
 * between such devices. It is put only after the sysctls of its namespace.
 */
export interface FastDevice extends Base {
  readonly kind: 'fastPath';
  readonly device: string;
  /** `clear` and `tunnel` are VXLAN devices. A `port` is any other veth. Not read, like `vni`. */
  readonly role: 'port' | 'clear' | 'tunnel' | 'uplink';
  readonly vni: number;
  /** Of a VXLAN device: rules count the new connections that it brings, so they must see each. */
  readonly isCounted?: true;
  /**
   * Only in found state. `outdated`: it lacks a filter, or is that of an earlier process.
   * `foreign`: another program has a qdisc on the device, so the device does without the cache.
   */
  readonly state?: 'outdated' | 'foreign';
}

/** What the fast path has forwarded in a network since it was loaded. */
export interface FastCount {
  readonly vni: number;
  /** The sender of packets that came straight from the card. The host's filter never saw them. */
  readonly vtep?: string;
  readonly packets: number;
  readonly bytes: number;
}

export type Protocol = 'tcp' | 'udp';

export interface PortRange {
  readonly protocol: Protocol;
  readonly first: number;
  readonly count: number;
}

/** No program waits for clients at these ports. Putting it changes nothing, and fails if one does. */
export interface PortCheck extends Base {
  readonly kind: 'portCheck';
  /** The service that fails if the ports are not free. */
  readonly serviceId: string;
  /** `0.0.0.0` and `::` stand for all addresses of their family. */
  readonly address: string;
  readonly ports: PortRange;
}

/**
 * Where the tracked connections to an address may lead. Putting it deletes all others, and makes their TCP clients send a packet, which
 * gets a reset. Removing it does that to all. The firewall's rules decide about new connections.
 */
export interface Translation extends Base {
  readonly kind: 'translation';
  /** As in a port check. */
  readonly address: string;
  /** Only connections to these ports, which lead to those from `target` on. Then connections that lead to other addresses stay. */
  readonly ports?: PortRange & { readonly target: number };
  readonly serving: readonly string[];
  /** Only for TCP. */
  readonly draining: readonly string[];
}

interface InTable extends Base {
  /** Family and name: `inet skein-members`. */
  readonly table: string;
  /** What must not carry frames while this table or base chain is absent. Default: the ports. */
  readonly protects?: 'uplink' | 'nothing';
}

/** Removing it removes its content. */
export interface Table extends InTable {
  readonly kind: 'table';
  /** Only in found state: its chains are turned off. */
  readonly isDormant?: true;
}

/**
 * The names of chains, sets and counters start with `sk-`, because nftables gains keywords, and a keyword can't be a name. Only base chains
 * may have the name of their hook, as in the ruleset that comes with nftables.
 */
export interface Chain extends InTable {
  readonly kind: 'chain';
  readonly name: string;
  /** Absent: only other chains lead to it. */
  readonly hook?: Hook;
  /**
   * In the syntax of nft. Its releases print rules differently, so found state has the rules as they were written if the chain has not
   * changed since this process wrote it, and otherwise as nft prints them.
   */
  readonly rules: readonly string[];
  /** Rules that start with this text are written at other times, and are not compared. */
  readonly renewedRule?: string;
  /** It would drop traffic until the sysctls of its namespace are set, so it is put after them. */
  readonly isLate?: true;
}

export interface Hook {
  readonly type: string;
  readonly name: string;
  readonly priority: number;
  readonly policy: string;
  readonly device?: string;
}

/** A set or a map. */
export interface NamedSet extends InTable {
  readonly kind: 'set';
  readonly name: string;
  /** In the syntax of nft: `ipv4_addr`, or for a map `ipv4_addr . mark : ipv4_addr`. */
  readonly type: string;
  readonly hasTimeouts?: true;
  /** Its elements come from packets. Not compared. */
  readonly filledByRules?: { readonly maxElements: number; readonly timeoutSeconds: number };
  /** Elements are never removed from it. */
  readonly keepsElements?: true;
  /** Putting the set replaces all its elements with these, in the syntax of nft. Never read or compared. */
  readonly content?: readonly string[];
}

export interface SetElement extends InTable {
  readonly kind: 'element';
  readonly set: string;
  /** As nft prints it, but without quotes, and with protocols as numbers: `10.1.0.5 . 0x00000002`. */
  readonly key: string;
  /** In a map of counters: the name of one. */
  readonly counter?: string;
  /** In other maps, as nft prints it: `10.1.0.5`, `goto pick3`. */
  readonly value?: string;
  /** The key of a port check without which it is not added. */
  readonly portCheck?: string;
  /** Its key is a mark, whose packets it leads to this zone. When it is put, the open connections with that mark move there. Never read. */
  readonly zone?: number;
}

/** A mark as nft prints it. */
export const markText = (mark: number): string => `0x${mark.toString(16).padStart(8, '0')}`;

export interface Counter extends InTable {
  readonly kind: 'counter';
  readonly name: string;
  /** Only in found state. */
  readonly counted?: { readonly packets: number; readonly bytes: number };
}

export type FirewallObject = Table | Chain | NamedSet | SetElement | Counter;

export type KernelObject =
  | Namespace
  | Sysctl
  | Forwarding
  | Link
  | Peer
  | Port
  | PeerInterface
  | Address
  | Route
  | RoutingRule
  | Neighbor
  | ForwardingRow
  | FloodRow
  | FastDevice
  | PortCheck
  | Translation
  | FirewallObject;

export type Kind = KernelObject['kind'];
export type ObjectOf<K extends Kind> = Extract<KernelObject, { kind: K }>;

export const isFirewall = (object: KernelObject): object is FirewallObject => 'table' in object;

/** The values of the counters among found objects, by name. */
export function countersIn(found: readonly KernelObject[]): Map<string, Counter['counted']> {
  return new Map(
    found.flatMap((each) => (each.kind === 'counter' ? [[each.name, each.counted]] : [])),
  );
}
