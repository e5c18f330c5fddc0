// Requests about links and bridge ports, and the parser of the kernel's answers. The numbers are from linux/if_link.h.

import { constants } from 'node:os';
import type { Port, Veth, VethPeer, Vxlan } from '@skein/kernel';
import {
  AF,
  attribute,
  Attributes,
  be16,
  ipAttribute,
  macAttribute,
  nested,
  NLM_F,
  numberAt,
  struct,
  text,
  u32,
  u8,
  type Request,
} from './codec';

const RTM = { NEWLINK: 16, DELLINK: 17, GETLINK: 18 };
const IFLA = {
  ADDRESS: 1,
  IFNAME: 3,
  MTU: 4,
  LINK: 5,
  MASTER: 10,
  LINKINFO: 18,
  IFALIAS: 20,
  STATS64: 23,
  AF_SPEC: 26,
  GROUP: 27,
  NET_NS_FD: 28,
  EXT_MASK: 29,
  LINK_NETNSID: 37,
  GSO_MAX_SEGS: 40,
  TARGET_NETNSID: 46,
  PARENT_DEV_BUS_NAME: 57,
  TSO_MAX_SIZE: 59,
};
/** IFLA_GSO_MAX_SIZE, IFLA_GRO_MAX_SIZE and their twins for IPv4. Kernels ignore those that they don't know. */
const packetLimits = [41, 58, 63, 64];
const IFLA_INFO = { KIND: 1, DATA: 2, SLAVE_KIND: 4, SLAVE_DATA: 5 };
const IFLA_VXLAN = { ID: 1, LOCAL: 4, LEARNING: 7, PORT: 15, LOCAL6: 17 };
const IFLA_BRPORT = {
  MODE: 4,
  LEARNING: 8,
  UNICAST_FLOOD: 9,
  NEIGH_SUPPRESS: 32,
  ISOLATED: 33,
  NEIGH_FORWARD_GRAT: 45,
};
const VETH_INFO_PEER = 1;
const IFLA_INET6_ADDR_GEN_MODE = 8;
const IN6_ADDR_GEN_MODE_NONE = 1;
const RTEXT_FILTER_SKIP_STATS = 8;
const IFF_UP = 1;
const IFF_RUNNING = 0x40;
const IFF_NOARP = 0x80;
const IFLA_INET_CONF = 1;
const IPV4_DEVCONF = { FORWARDING: 1, RP_FILTER: 8 };
const IFF_LOWER_UP = 0x1_0000;
/** The payload of a TCP segment is larger, also in IPv6 with its least MTU. */
const leastSegmentBytes = 1_200;
const ifinfomsgBytes = 16;
const { EINVAL, ENODEV, EAFNOSUPPORT, EOPNOTSUPP } = constants.errno;

export const loopbackIndex = 1;

export interface FoundLink {
  readonly index: number;
  readonly name: string;
  readonly alias: string;
  readonly type: string | undefined;
  /** Of a network card, such as `pci` or `virtio`. */
  readonly bus: string | undefined;
  readonly mac: string;
  readonly mtu: number;
  readonly gsoMaxBytes: number;
  /** The most that its driver can segment, by size and by number of segments. 0 before Linux 5.19. */
  readonly tsoMaxBytes: number;
  readonly isUp: boolean;
  /** A veth has a carrier while both of its ends are up. */
  readonly hasCarrier: boolean;
  /** The kernel has acted on the carrier. Until then, the link drops what it should send. */
  readonly isRunning: boolean;
  /** Of a veth: the index of its other end, and the id of that end's namespace unless it is the same. Of a VXLAN device: that of its underlay. */
  readonly peerIndex: number;
  readonly peerNamespaceId: number | undefined;
  readonly vxlan?: Pick<Vxlan, 'vni' | 'local' | 'udpPort' | 'isLearning'>;
  /** Of the bridge or bond that it belongs to. */
  readonly masterIndex: number | undefined;
  readonly bridgeIndex?: number;
  readonly port: Pick<
    Port,
    | 'isLearning'
    | 'isFlooding'
    | 'suppressesNeighbors'
    | 'isHairpin'
    | 'isIsolated'
    | 'forwardsAnnouncements'
  >;
}

/** What a request changes. Absent: it stays as it is. */
export interface LinkSettings {
  readonly alias?: string;
  readonly mac?: string | undefined;
  readonly mtu?: number;
  readonly gsoMaxBytes?: number | undefined;
  readonly group?: number;
  readonly bridgeIndex?: number | undefined;
  readonly isUp?: boolean | undefined;
}

/** A link by its index or its name. */
type Named = number | string;

/** `ifinfomsg` and attributes. */
function buffersOf(link: Named, settings: LinkSettings = {}): Buffer[] {
  const { alias, mac, mtu, gsoMaxBytes, group, bridgeIndex, isUp } = settings;
  const index = typeof link === 'number' ? link : 0;
  const [flags, changed] = [isUp === true ? IFF_UP : 0, isUp === undefined ? 0 : IFF_UP];
  const buffers = [struct([4, 0], [4, index], [4, flags], [4, changed])];
  if (typeof link === 'string') buffers.push(text(IFLA.IFNAME, link));
  if (alias !== undefined) buffers.push(attribute(IFLA.IFALIAS, Buffer.from(alias)));
  if (mac !== undefined) buffers.push(macAttribute(IFLA.ADDRESS, mac));
  if (mtu !== undefined) buffers.push(u32(IFLA.MTU, mtu));
  if (gsoMaxBytes !== undefined)
    buffers.push(...packetLimits.map((type) => u32(type, gsoMaxBytes)));
  if (group !== undefined) buffers.push(u32(IFLA.GROUP, group));
  if (bridgeIndex !== undefined) buffers.push(u32(IFLA.MASTER, bridgeIndex));
  return buffers;
}

export function setLink(link: Named, settings: LinkSettings, ...more: Buffer[]): Request {
  return { type: RTM.NEWLINK, buffers: [...buffersOf(link, settings), ...more] };
}

/** Before the link is up. A kernel without IPv6, or a link with too small an MTU for it, has no such address anyway. */
export function withoutLinkLocal(link: Named): Request {
  const mode = nested(AF.INET6, u8(IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE));
  return { ...setLink(link, {}, nested(IFLA.AF_SPEC, mode)), tolerates: [EAFNOSUPPORT] };
}

/** The link then sends each packet to its own MAC. */
export function withoutArp(index: number): Request {
  const ifinfomsg = struct([4, 0], [4, index], [4, IFF_NOARP], [4, IFF_NOARP]);
  return { type: RTM.NEWLINK, buffers: [ifinfomsg] };
}

/** Sets sysctls of a link, also where /proc/sys is read-only. */
export function setIpv4(
  link: Named,
  settings: Partial<Record<keyof typeof IPV4_DEVCONF, number>>,
): Request {
  const values = Object.entries(settings).map(([name, value]) =>
    u32(IPV4_DEVCONF[name as keyof typeof IPV4_DEVCONF], value),
  );
  return setLink(
    link,
    {},
    nested(IFLA.AF_SPEC, nested(AF.INET, nested(IFLA_INET_CONF, ...values))),
  );
}

export function setPortFlags({
  device,
  isLearning,
  isFlooding,
  suppressesNeighbors,
  isHairpin = false,
  isIsolated = false,
  forwardsAnnouncements = false,
}: Port): Request {
  const flags = nested(
    IFLA_INFO.SLAVE_DATA,
    u8(IFLA_BRPORT.LEARNING, isLearning),
    u8(IFLA_BRPORT.UNICAST_FLOOD, isFlooding),
    u8(IFLA_BRPORT.NEIGH_SUPPRESS, suppressesNeighbors),
    u8(IFLA_BRPORT.MODE, isHairpin),
    u8(IFLA_BRPORT.ISOLATED, isIsolated),
    u8(IFLA_BRPORT.NEIGH_FORWARD_GRAT, forwardsAnnouncements),
  );
  return setLink(device, {}, nested(IFLA.LINKINFO, flags));
}

function addLink(buffers: Buffer[], type: string, ...data: Buffer[]): Request {
  const info = nested(IFLA.LINKINFO, text(IFLA_INFO.KIND, type), nested(IFLA_INFO.DATA, ...data));
  return { type: RTM.NEWLINK, flags: NLM_F.CREATE | NLM_F.EXCL, buffers: [...buffers, info] };
}

/**
 * No network has this MTU, so setting the real one is a change, after which the bridge keeps it.
 */
const firstBridgeMtu = 65_535;

export function addBridge(name: string, mac: string): Request {
  return addLink(buffersOf(name, { mac, mtu: firstBridgeMtu }), 'bridge');
}

/** The device uses the underlay of the namespace that gets the request. `into`: the open file of the namespace where it appears. */
export function addVxlan(
  { name, mac, mtu, vni, local, udpPort, isLearning }: Vxlan,
  into: number,
): Request {
  return addLink(
    [...buffersOf(name, { mac, mtu }), u32(IFLA.NET_NS_FD, into)],
    'vxlan',
    u32(IFLA_VXLAN.ID, vni),
    ...(local === undefined
      ? []
      : [ipAttribute(local.includes(':') ? IFLA_VXLAN.LOCAL6 : IFLA_VXLAN.LOCAL, local)]),
    be16(IFLA_VXLAN.PORT, udpPort),
    u8(IFLA_VXLAN.LEARNING, isLearning),
  );
}

/** Does nothing if the kernel lacks the module. */
export function addWireguard(name: string): Request {
  return { ...addLink(buffersOf(name), 'wireguard'), tolerates: [EOPNOTSUPP] };
}

/** `into`: the open file of a namespace, which may be the link's own. The link must be down. */
export function moveLink(index: number, name: string, into: number): Request {
  return setLink(index, {}, text(IFLA.IFNAME, name), u32(IFLA.NET_NS_FD, into));
}

/** `peerInto`: the open file of the namespace for the other end. */
export function addVeth(
  { name, mac, mtu, gsoMaxBytes }: Pick<Veth, 'name' | 'mac' | 'mtu' | 'gsoMaxBytes'>,
  peer: Pick<VethPeer, 'name' | 'mac'>,
  peerInto: number,
): Request {
  const other = buffersOf(peer.name, { mac: peer.mac, mtu, gsoMaxBytes });
  const placed = Buffer.concat([...other, u32(IFLA.NET_NS_FD, peerInto)]);
  return addLink(buffersOf(name, { mac, mtu }), 'veth', attribute(VETH_INFO_PEER, placed));
}

export function deleteLink(name: string): Request {
  return { type: RTM.DELLINK, buffers: buffersOf(name), tolerates: [ENODEV] };
}

export function deleteGroup(group: number): Request {
  return { type: RTM.DELLINK, buffers: buffersOf(0, { group }) };
}

/** Without an argument: for a list of all. */
export function getLink(link: Named = 0): Request {
  const buffers = [...buffersOf(link), u32(IFLA.EXT_MASK, RTEXT_FILTER_SKIP_STATS)];
  return { type: RTM.GETLINK, buffers, tolerates: [ENODEV] };
}

/** Asks for the other end of a veth, in whichever namespace it is. That may have just ended. */
export function getOtherEnd({ peerIndex, peerNamespaceId }: FoundLink): Request {
  const { type, buffers } = getLink(peerIndex);
  const target = peerNamespaceId === undefined ? [] : [u32(IFLA.TARGET_NETNSID, peerNamespaceId)];
  return { type, buffers: [...buffers, ...target], tolerates: [ENODEV, EINVAL] };
}

/** Unlike `getLink`, it asks for the statistics. */
export const getLinkBytes: Request = { type: RTM.GETLINK, buffers: buffersOf(0) };

export interface LinkBytes {
  readonly mac: string;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export function parseLinkBytes(body: Buffer): LinkBytes {
  const found = new Attributes(body, ifinfomsgBytes);
  // As `struct rtnl_link_stats64`: packets received and sent, and then bytes.
  const stats = found.bytes(IFLA.STATS64);
  if (stats === undefined) throw new Error('the kernel has sent no statistics of a link');
  const [, , received, sent] = new BigUint64Array(Uint8Array.from(stats).buffer);
  const mac = found.mac(IFLA.ADDRESS) ?? '';
  return { mac, receivedBytes: Number(received), sentBytes: Number(sent) };
}

export function parseLink(body: Buffer): FoundLink {
  const found = new Attributes(body, ifinfomsgBytes);
  const info = found.nested(IFLA.LINKINFO);
  const port = info.nested(IFLA_INFO.SLAVE_DATA);
  const type = info.text(IFLA_INFO.KIND);
  const index = numberAt(body, 4, 4);
  const forwarding = port.number(IFLA_BRPORT.NEIGH_FORWARD_GRAT);
  const isPort = info.text(IFLA_INFO.SLAVE_KIND) === 'bridge';
  return {
    index,
    name: found.text(IFLA.IFNAME) ?? '',
    alias: found.text(IFLA.IFALIAS) ?? '',
    type,
    bus: found.text(IFLA.PARENT_DEV_BUS_NAME),
    mac: found.mac(IFLA.ADDRESS) ?? '',
    mtu: found.number(IFLA.MTU) ?? 0,
    gsoMaxBytes: Math.min(...packetLimits.flatMap((limit) => found.number(limit) ?? [])),
    tsoMaxBytes: Math.min(
      found.number(IFLA.TSO_MAX_SIZE) ?? 0,
      (found.number(IFLA.GSO_MAX_SEGS) ?? 0) * leastSegmentBytes,
    ),
    isUp: (numberAt(body, 8, 4) & IFF_UP) !== 0,
    hasCarrier: (numberAt(body, 8, 4) & IFF_LOWER_UP) !== 0,
    isRunning: (numberAt(body, 8, 4) & IFF_RUNNING) !== 0,
    // Older kernels leave it out if both ends have the same index.
    peerIndex: found.number(IFLA.LINK) ?? index,
    peerNamespaceId: found.number(IFLA.LINK_NETNSID),
    ...(type === 'vxlan' ? { vxlan: parseVxlan(info.nested(IFLA_INFO.DATA)) } : {}),
    masterIndex: found.number(IFLA.MASTER),
    ...(isPort ? { bridgeIndex: found.number(IFLA.MASTER) } : {}),
    port: {
      isLearning: port.number(IFLA_BRPORT.LEARNING) === 1,
      isFlooding: port.number(IFLA_BRPORT.UNICAST_FLOOD) === 1,
      suppressesNeighbors: port.number(IFLA_BRPORT.NEIGH_SUPPRESS) === 1,
      ...(port.number(IFLA_BRPORT.MODE) === 1 && { isHairpin: true }),
      ...(port.number(IFLA_BRPORT.ISOLATED) === 1 && { isIsolated: true }),
      ...(forwarding !== undefined && { forwardsAnnouncements: forwarding === 1 }),
    },
  };
}

function parseVxlan(data: Attributes): FoundLink['vxlan'] {
  return {
    vni: data.number(IFLA_VXLAN.ID) ?? 0,
    local: data.ip(IFLA_VXLAN.LOCAL) ?? data.ip(IFLA_VXLAN.LOCAL6),
    udpPort: data.bytes(IFLA_VXLAN.PORT)?.readUInt16BE() ?? 0,
    isLearning: data.number(IFLA_VXLAN.LEARNING) === 1,
  };
}
