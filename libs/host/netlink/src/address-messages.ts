// Requests about addresses and routes, and the parsers of the kernel's answers. The numbers are from linux/if_addr.h and rtnetlink.h.

import { constants } from 'node:os';
import type { Destination } from '@skein/kernel';
import {
  AF,
  Attributes,
  familyOf,
  ipAttribute,
  NLM_F,
  numberAt,
  struct,
  u32,
  type Request,
} from './codec';

const RTM = { NEWADDR: 20, DELADDR: 21, GETADDR: 22, NEWROUTE: 24, DELROUTE: 25, GETROUTE: 26 };
const IFA = { ADDRESS: 1, LOCAL: 2 };
const IFA_F_NODAD = 2;
const RTA = { DST: 1, OIF: 4, GATEWAY: 5, PRIORITY: 6 };
const RT_SCOPE = { LINK: 253, NOWHERE: 255 };
const RT_TABLE_MAIN = 254;
const RTPROT_BOOT = 3;
const RTN_UNICAST = 1;
const RTM_F_CLONED = 0x200;
const ifaddrmsgBytes = 8;
const rtmsgBytes = 12;
/** That of the kernel's own IPv6 route for the subnet of an address, so that only one of the two exists. */
const ipv6Metric = 256;
const { EADDRNOTAVAIL, EEXIST, ENODEV, ESRCH } = constants.errno;

export interface FoundAddress {
  readonly index: number;
  /** With prefix length. */
  readonly address: string;
}

export interface FoundRoute {
  readonly index: number;
  readonly prefix: string;
  readonly hasGateway: boolean;
}

function split(prefixed: string): [ip: string, length: number] {
  const [, ip, length] = /^(.+)\/(\d{1,3})$/.exec(prefixed) ?? [];
  if (ip === undefined) throw new Error(`'${prefixed}' has no prefix length`);
  return [ip, Number(length)];
}

function addressParts(index: number, address: string): Buffer[] {
  const [ip, length] = split(address);
  const family = familyOf(ip);
  const flags = family === AF.INET6 ? IFA_F_NODAD : 0;
  const ifaddrmsg = struct([1, family], [1, length], [1, flags], [1, 0], [4, index]);
  return [ifaddrmsg, ipAttribute(IFA.LOCAL, ip), ipAttribute(IFA.ADDRESS, ip)];
}

export function putAddress(index: number, address: string): Request {
  const flags = NLM_F.CREATE | NLM_F.REPLACE;
  return {
    type: RTM.NEWADDR,
    flags,
    parts: addressParts(index, address),
    label: `addr replace ${address}`,
  };
}

export function deleteAddress(index: number, address: string): Request {
  const tolerates = [EADDRNOTAVAIL, ENODEV];
  return { type: RTM.DELADDR, parts: addressParts(index, address), tolerates };
}

export const getAddresses: Request = { type: RTM.GETADDR, parts: [Buffer.alloc(ifaddrmsgBytes)] };

const isOfIp = (body: Buffer): boolean => body[0] === AF.INET || body[0] === AF.INET6;

/** Leaves out link-scope addresses. */
export function parseAddress(body: Buffer): FoundAddress | undefined {
  const [, length, , scope] = body;
  if (!isOfIp(body) || scope === RT_SCOPE.LINK) return undefined;
  const found = new Attributes(body, ifaddrmsgBytes);
  const ip = found.ip(IFA.LOCAL) ?? found.ip(IFA.ADDRESS);
  return { index: numberAt(body, 4, 4), address: `${ip}/${length}` };
}

function routeParts(index: number, prefix: string, protocol: number, scope: number): Buffer[] {
  const [ip, length] = split(prefix);
  const rtmsg = [
    familyOf(ip),
    length,
    0,
    0,
    RT_TABLE_MAIN,
    protocol,
    scope,
    RTN_UNICAST,
    0,
    0,
    0,
    0,
  ];
  return [Buffer.from(rtmsg), ipAttribute(RTA.DST, ip), u32(RTA.OIF, index)];
}

/**
 * Never replaces a route. `ifTaken` decides if there is one with this prefix and metric: the new one is left out, or it comes after those
 * of other interfaces, and takes over when they go.
 */
export function addRoute(
  index: number,
  { prefix, metric }: Destination,
  ifTaken: 'skip' | 'append',
): Request {
  const priority = u32(RTA.PRIORITY, metric ?? (prefix.includes(':') ? ipv6Metric : 0));
  const parts = [...routeParts(index, prefix, RTPROT_BOOT, RT_SCOPE.LINK), priority];
  const flags = NLM_F.CREATE | (ifTaken === 'skip' ? NLM_F.EXCL : NLM_F.APPEND);
  return { type: RTM.NEWROUTE, flags, parts, tolerates: [EEXIST], label: `route add ${prefix}` };
}

export function deleteRoute(index: number, prefix: string): Request {
  const ofAnyOrigin = routeParts(index, prefix, 0, RT_SCOPE.NOWHERE);
  return { type: RTM.DELROUTE, parts: ofAnyOrigin, tolerates: [ESRCH, ENODEV] };
}

export const getRoutes: Request = { type: RTM.GETROUTE, parts: [Buffer.alloc(rtmsgBytes)] };

/** Only unicast routes of the main table. */
export function parseRoute(body: Buffer): FoundRoute | undefined {
  const [family, length, , , table, , , type] = body;
  const isCached = (numberAt(body, 8, 4) & RTM_F_CLONED) !== 0;
  if (!isOfIp(body) || table !== RT_TABLE_MAIN || type !== RTN_UNICAST || isCached)
    return undefined;
  const found = new Attributes(body, rtmsgBytes);
  return {
    index: found.number(RTA.OIF) ?? 0,
    prefix: `${found.ip(RTA.DST) ?? (family === AF.INET ? '0.0.0.0' : '::')}/${length}`,
    hasGateway: found.bytes(RTA.GATEWAY) !== undefined,
  };
}
