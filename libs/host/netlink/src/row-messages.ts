// Requests about neighbor entries and forwarding rows, and the parsers of the kernel's answers. The numbers are from linux/neighbour.h.

import { constants } from 'node:os';
import {
  AF,
  Attributes,
  be16,
  familyOf,
  ipAttribute,
  macAttribute,
  NLM_F,
  numberAt,
  struct,
  u32,
  type Request,
} from './codec';

const RTM = { NEWNEIGH: 28, DELNEIGH: 29, GETNEIGH: 30 };
const NDA = { DST: 1, LLADDR: 2, PORT: 6, VNI: 7, IFINDEX: 8, MASTER: 9, NH_ID: 13 };
const NUD = { REACHABLE: 0x2, NOARP: 0x40, PERMANENT: 0x80 };
/** Whose row it is: that of the device itself, or that of its bridge. */
export const NTF = { SELF: 0x2, MASTER: 0x4 };
const ndmsgBytes = 12;
const replace = NLM_F.CREATE | NLM_F.REPLACE;
const gone = [constants.errno.ENOENT, constants.errno.ENODEV];

export const floodMac = '00:00:00:00:00:00';

export interface FoundNeighbor {
  readonly index: number;
  readonly address: string;
  readonly mac: string;
}

export interface FoundRow {
  readonly index: number;
  readonly mac: string;
  /** Absent in a row of a bridge. */
  readonly destination?: string;
  /** Only in a row of a bridge. The MACs of its ports have such rows too. */
  readonly isLocal?: true;
}

function ndmsg(family: number, index: number, state = 0, flags = 0): Buffer {
  return struct([1, family], [3, 0], [4, index], [2, state], [1, flags], [1, 0]);
}

export function putNeighbor(index: number, address: string, mac: string): Request {
  const head = ndmsg(familyOf(address), index, NUD.PERMANENT);
  const buffers = [head, ipAttribute(NDA.DST, address), macAttribute(NDA.LLADDR, mac)];
  return { type: RTM.NEWNEIGH, flags: replace, buffers };
}

export function deleteNeighbor(index: number, address: string): Request {
  const buffers = [ndmsg(familyOf(address), index), ipAttribute(NDA.DST, address)];
  return { type: RTM.DELNEIGH, buffers, tolerates: gone };
}

function rowBuffers(head: Buffer, mac: string, destination: string | undefined): Buffer[] {
  const buffers = [head, macAttribute(NDA.LLADDR, mac)];
  return destination === undefined ? buffers : [...buffers, ...destinationBuffers(destination)];
}

/** A static row. `owners`: flags of `NTF`. */
export function putRow(index: number, owners: number, mac: string, destination?: string): Request {
  const head = ndmsg(AF.BRIDGE, index, NUD.NOARP | NUD.REACHABLE, owners);
  return { type: RTM.NEWNEIGH, flags: replace, buffers: rowBuffers(head, mac, destination) };
}

/** The bridge takes the frames for this MAC itself. */
export function putLocalRow(index: number, mac: string): Request {
  const head = ndmsg(AF.BRIDGE, index, NUD.PERMANENT, NTF.MASTER);
  return { type: RTM.NEWNEIGH, flags: replace, buffers: rowBuffers(head, mac, undefined) };
}

export function appendFloodRow(index: number, destination: string): Request {
  const head = ndmsg(AF.BRIDGE, index, NUD.NOARP | NUD.PERMANENT, NTF.SELF);
  const flags = NLM_F.CREATE | NLM_F.APPEND;
  return { type: RTM.NEWNEIGH, flags, buffers: rowBuffers(head, floodMac, destination) };
}

/** Without a destination: with all that it has. */
export function deleteRow(
  index: number,
  owner: number,
  mac: string,
  destination?: string,
): Request {
  const buffers = rowBuffers(ndmsg(AF.BRIDGE, index, 0, owner), mac, destination);
  // EOPNOTSUPP: the device has left its bridge, and the row went with that.
  const tolerates = owner === NTF.MASTER ? [...gone, constants.errno.EOPNOTSUPP] : gone;
  return { type: RTM.DELNEIGH, buffers, tolerates };
}

/** The reverse of `destinationIn`. */
function destinationBuffers(destination: string): Buffer[] {
  if (!destination.includes(' ')) return [ipAttribute(NDA.DST, destination)];
  const [, nexthop] = /^nhid (\d+)$/.exec(destination) ?? [];
  if (nexthop !== undefined) return [u32(NDA.NH_ID, Number(nexthop))];
  const [, vtep = '', port, vni, via] =
    /^(\S+)(?: port (\d+))?(?: vni (\d+))?(?: via if(\d+))?$/.exec(destination) ?? [];
  return [
    ipAttribute(NDA.DST, vtep),
    ...(port === undefined ? [] : [be16(NDA.PORT, Number(port))]),
    ...(vni === undefined ? [] : [u32(NDA.VNI, Number(vni))]),
    ...(via === undefined ? [] : [u32(NDA.IFINDEX, Number(via))]),
  ];
}

/** In the syntax of iproute2. Only rows of other programs have more than a VTEP. */
function destinationIn(row: Attributes): string | undefined {
  const nexthop = row.number(NDA.NH_ID);
  if (nexthop !== undefined) return `nhid ${nexthop}`;
  let destination = row.ip(NDA.DST);
  if (destination === undefined) return undefined;
  const [port, vni, via] = [row.bytes(NDA.PORT), row.number(NDA.VNI), row.number(NDA.IFINDEX)];
  if (port !== undefined) destination += ` port ${port.readUInt16BE()}`;
  if (vni !== undefined) destination += ` vni ${vni}`;
  if (via !== undefined) destination += ` via if${via}`;
  return destination;
}

export const getNeighbors: Request = { type: RTM.GETNEIGH, buffers: [ndmsg(0, 0)] };
export const getRows: Request = { type: RTM.GETNEIGH, buffers: [ndmsg(AF.BRIDGE, 0)] };

/** Only permanent entries. */
export function parseNeighbor(body: Buffer): FoundNeighbor | undefined {
  if ((numberAt(body, 8, 2) & NUD.PERMANENT) === 0) return undefined;
  const found = new Attributes(body, ndmsgBytes);
  const [address = '', mac = ''] = [found.ip(NDA.DST), found.mac(NDA.LLADDR)];
  return { index: numberAt(body, 4, 4), address, mac };
}

/** The rows of VXLAN devices, and those of bridges that are not learned. */
export function parseRow(body: Buffer): FoundRow | undefined {
  const found = new Attributes(body, ndmsgBytes);
  const [index, mac] = [numberAt(body, 4, 4), found.mac(NDA.LLADDR) ?? ''];
  if (found.bytes(NDA.MASTER) !== undefined) {
    const state = numberAt(body, 8, 2);
    if (state === NUD.PERMANENT) return { index, mac, isLocal: true };
    return state === NUD.NOARP ? { index, mac } : undefined;
  }
  const destination = destinationIn(found);
  return destination === undefined ? undefined : { index, mac, destination };
}
