// Requests about tracked connections, and the parser of the kernel's answers. The numbers are from linux/netfilter/nfnetlink_conntrack.h.

import { constants } from 'node:os';
import { mappedMark, midwayMark, type Protocol } from '@skein/kernel';
import {
  AF,
  attribute,
  Attributes,
  be16,
  be32,
  familyOf,
  ipAttribute,
  nested,
  NLM_F,
  protocolNumbers,
  u32,
  u8,
  type Request,
} from './codec';
import { nfgenmsgBytes } from './nftables-messages';

const NFNL_SUBSYS_CTNETLINK = 1;
const IPCTNL_MSG = { NEW: 0, GET: 1, DELETE: 2 };
const CTA = {
  TUPLE_ORIG: 1,
  TUPLE_REPLY: 2,
  STATUS: 3,
  PROTOINFO: 4,
  NAT_SRC: 6,
  TIMEOUT: 7,
  MARK: 8,
  ID: 12,
  ZONE: 18,
  MARK_MASK: 21,
  FILTER: 25,
};
const CTA_TUPLE = { IP: 1, PROTO: 2, ZONE: 3 };
const CTA_IP = { V4_SRC: 1, V4_DST: 2, V6_SRC: 3, V6_DST: 4 };
const CTA_PROTO = { NUM: 1, SRC_PORT: 2, DST_PORT: 3 };
const CTA_NAT = { V4_MINIP: 1, PROTO: 3, V6_MINIP: 4 };
const CTA_PROTONAT_PORT_MIN = 1;
const CTA_PROTOINFO_TCP = 1;
const CTA_TCP = { STATE: 1, FLAGS_ORIGINAL: 4, FLAGS_REPLY: 5 };
const CTA_FILTER_ORIG_FLAGS = 1;
const CTA_FILTER_F_PROTO_NUM = 8;
const IPS_SEEN_REPLY = 2;
const IPS_DST_NAT = 0x20;
const TCP_STATE = { SYN_RECV: 2, ESTABLISHED: 3, FIN_WAIT: 4, CLOSE_WAIT: 5, CLOSE: 8 };
const IP_CT_TCP_FLAG_CLOSE_INIT = 4;
const IP_CT_TCP_FLAG_BE_LIBERAL = 8;

export interface SocketAddress {
  readonly address: string;
  readonly port: number;
}

export interface Connection {
  readonly protocol: Protocol;
  readonly client: SocketAddress;
  /** What the client has connected to. */
  readonly destination: SocketAddress;
  /** Where it was sent instead. Undefined: its destination was not translated. */
  readonly target: SocketAddress | undefined;
  /** The client as the server sees it. */
  readonly source: SocketAddress;
  readonly isAnswered: boolean;
  /** It has the `midwayMark`. */
  readonly isMidway: boolean;
  /** It has the `mappedMark`. */
  readonly isMapped: boolean;
  /** It is a TCP connection whose client may be waiting for data. */
  readonly isWaiting: boolean;
  /** It is a TCP connection whose start was not seen, so its ends may be mixed up. */
  readonly isPickedUp: boolean;
  /** It is a TCP connection whose handshake is not complete. */
  readonly isOpening: boolean;
  /** With the addresses, these name its entry in the kernel. */
  readonly id: number;
  readonly zone: number | undefined;
  readonly zoneOfOriginal: number | undefined;
}

function request(verb: number, family: number, ...attributes: Buffer[]): Request {
  const buffers = [Buffer.of(family, 0, 0, 0), ...attributes];
  return { type: (NFNL_SUBSYS_CTNETLINK << 8) | verb, buffers };
}

export const getConnections = request(IPCTNL_MSG.GET, 0);

/** Returns the request for the connections whose mark has all these bits. */
export function getMarkedConnections(bits: number): Request {
  return request(IPCTNL_MSG.GET, 0, be32(CTA.MARK, bits), be32(CTA.MARK_MASK, bits));
}

/** Before Linux 5.8 the answer has other protocols too. */
export function getUdpFlows(family: number): Request {
  const udp = nested(CTA_TUPLE.PROTO, u8(CTA_PROTO.NUM, protocolNumbers.udp));
  const filter = nested(CTA.FILTER, u32(CTA_FILTER_ORIG_FLAGS, CTA_FILTER_F_PROTO_NUM));
  return request(IPCTNL_MSG.GET, family, nested(CTA.TUPLE_ORIG, udp), filter);
}

/**
 * Returns an open TCP connection or a UDP flow, if its destination `matters`.
 *
 * `also` adds connections that look closed. 'reset' are those that an end has reset. 'halfClosed'
 * are those that the client has closed first: the kernel takes a repeated FIN for the server's, so
 * such a client may still wait for its answer.
 */
export function parseConnection(
  body: Buffer,
  matters: (destination: string) => boolean,
  also?: 'reset' | 'halfClosed',
): Connection | undefined {
  const found = new Attributes(body, nfgenmsgBytes);
  const tcp = found.nested(CTA.PROTOINFO).nested(CTA_PROTOINFO_TCP);
  const state = tcp.number(CTA_TCP.STATE) ?? 0;
  const flags = tcp.bytes(CTA_TCP.FLAGS_ORIGINAL)?.[0] ?? 0;
  const hasClientClosed = (flags & IP_CT_TCP_FLAG_CLOSE_INIT) !== 0;
  const isTaken =
    state <= TCP_STATE.CLOSE_WAIT ||
    (also === 'reset' && state === TCP_STATE.CLOSE) ||
    (also === 'halfClosed' && state < TCP_STATE.CLOSE && hasClientClosed);
  if (!isTaken) return undefined;
  const original = found.nested(CTA.TUPLE_ORIG);
  const number = original.nested(CTA_TUPLE.PROTO).number(CTA_PROTO.NUM);
  if (number !== protocolNumbers.tcp && number !== protocolNumbers.udp) return undefined;
  const destination = endOf(original, 'DST');
  if (!matters(destination.address)) return undefined;
  const status = found.bigEndian(CTA.STATUS) ?? 0;
  const isTranslated = (status & IPS_DST_NAT) !== 0;
  const reply = found.nested(CTA.TUPLE_REPLY);
  return {
    protocol: number === protocolNumbers.tcp ? 'tcp' : 'udp',
    client: endOf(original, 'SRC'),
    destination,
    source: endOf(reply, 'DST'),
    isAnswered: (status & IPS_SEEN_REPLY) !== 0,
    isMidway: found.bigEndian(CTA.MARK) === midwayMark,
    isMapped: found.bigEndian(CTA.MARK) === mappedMark,
    target: isTranslated ? endOf(reply, 'SRC') : undefined,
    isWaiting: state >= TCP_STATE.FIN_WAIT ? hasClientClosed : state >= TCP_STATE.SYN_RECV,
    isPickedUp: (flags & IP_CT_TCP_FLAG_BE_LIBERAL) !== 0,
    isOpening: number === protocolNumbers.tcp && state < TCP_STATE.ESTABLISHED,
    id: found.bigEndian(CTA.ID) ?? 0,
    zone: found.bigEndian(CTA.ZONE),
    zoneOfOriginal: original.bigEndian(CTA_TUPLE.ZONE),
  };
}

/** The id keeps a new connection with the same addresses from being deleted. */
export function removalOf(connection: Connection): Request {
  const { protocol, client, destination, id, zone, zoneOfOriginal } = connection;
  const family = familyOf(client.address);
  const tuple = nested(
    CTA.TUPLE_ORIG,
    ...tupleOf(family, protocol, client, destination),
    ...(zoneOfOriginal === undefined ? [] : [be16(CTA_TUPLE.ZONE, zoneOfOriginal)]),
  );
  const naming = [be32(CTA.ID, id), ...(zone === undefined ? [] : [be16(CTA.ZONE, zone)])];
  const removal = request(IPCTNL_MSG.DELETE, family, tuple, ...naming);
  return { ...removal, tolerates: [constants.errno.ENOENT] };
}

/**
 * Replaces the entry of a connection by one in the zone that its mark should have, since the kernel can't change a zone. Undefined if it is
 * there already. Only for connections whose destination is not translated.
 */
export function requestsToMove(
  body: Buffer,
  zonesByMark: ReadonlyMap<number, number>,
): Request[] | undefined {
  const found = new Attributes(body, nfgenmsgBytes);
  const zone = zonesByMark.get(found.bigEndian(CTA.MARK) ?? 0);
  if (zone === undefined || zone === found.nested(CTA.TUPLE_ORIG).bigEndian(CTA_TUPLE.ZONE))
    return undefined;
  const connection = parseConnection(body, () => true);
  if (connection === undefined) return undefined;
  const { protocol, client, destination, source } = connection;
  const family = body[0] ?? 0;
  const original = nested(
    CTA.TUPLE_ORIG,
    ...tupleOf(family, protocol, client, destination),
    be16(CTA_TUPLE.ZONE, zone),
  );
  const creation = request(
    IPCTNL_MSG.NEW,
    family,
    original,
    nested(CTA.TUPLE_REPLY, ...tupleOf(family, protocol, destination, client)),
    nested(
      CTA.NAT_SRC,
      ipAttribute(family === AF.INET ? CTA_NAT.V4_MINIP : CTA_NAT.V6_MINIP, source.address),
      nested(CTA_NAT.PROTO, be16(CTA_PROTONAT_PORT_MIN, source.port)),
    ),
    ...copies(found, CTA.STATUS, CTA.TIMEOUT, CTA.MARK),
    ...(protocol === 'tcp' ? [withoutWindows(found.nested(CTA.PROTOINFO))] : []),
  );
  const { EEXIST, ENOENT, ENOMEM, ETIME } = constants.errno;
  return [
    // A datagram may have begun an entry in the new zone already.
    { ...request(IPCTNL_MSG.DELETE, family, original), tolerates: [ENOENT] },
    removalOf(connection),
    // A packet was faster, the table is full, or the entry has expired.
    { ...creation, flags: NLM_F.CREATE | NLM_F.EXCL, tolerates: [EEXIST, ENOMEM, ETIME] },
  ];
}

/** The same state of TCP. A new entry does not know the sequence numbers, so it must not check them. */
function withoutWindows(protocolInfo: Attributes): Buffer {
  const flagsAndMask = Buffer.of(IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL);
  const flags = [CTA_TCP.FLAGS_ORIGINAL, CTA_TCP.FLAGS_REPLY].map((type) =>
    attribute(type, flagsAndMask),
  );
  const state = copies(protocolInfo.nested(CTA_PROTOINFO_TCP), CTA_TCP.STATE);
  return nested(CTA.PROTOINFO, nested(CTA_PROTOINFO_TCP, ...state, ...flags));
}

function copies(found: Attributes, ...types: number[]): Buffer[] {
  return types.flatMap((type) => {
    const bytes = found.bytes(type);
    return bytes === undefined ? [] : attribute(type, bytes);
  });
}

function tupleOf(
  family: number,
  protocol: Protocol,
  from: SocketAddress,
  to: SocketAddress,
): Buffer[] {
  const version = family === AF.INET ? 'V4' : 'V6';
  return [
    nested(
      CTA_TUPLE.IP,
      ipAttribute(CTA_IP[`${version}_SRC`], from.address),
      ipAttribute(CTA_IP[`${version}_DST`], to.address),
    ),
    nested(
      CTA_TUPLE.PROTO,
      u8(CTA_PROTO.NUM, protocolNumbers[protocol]),
      be16(CTA_PROTO.SRC_PORT, from.port),
      be16(CTA_PROTO.DST_PORT, to.port),
    ),
  ];
}

function endOf(tuple: Attributes, end: 'SRC' | 'DST'): SocketAddress {
  const ip = tuple.nested(CTA_TUPLE.IP);
  const isSource = end === 'SRC';
  const address =
    ip.ip(isSource ? CTA_IP.V4_SRC : CTA_IP.V4_DST) ??
    ip.ip(isSource ? CTA_IP.V6_SRC : CTA_IP.V6_DST);
  const ports = tuple.nested(CTA_TUPLE.PROTO);
  const port = ports.bigEndian(isSource ? CTA_PROTO.SRC_PORT : CTA_PROTO.DST_PORT);
  return { address: address ?? '', port: port ?? 0 };
}
