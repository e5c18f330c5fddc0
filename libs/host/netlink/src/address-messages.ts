// Requests about addresses, and the parsers of the kernel's answers. The numbers are from linux/if_addr.h and rtnetlink.h.

import { constants } from 'node:os';
import {
  AF,
  Attributes,
  familyOf,
  ipAttribute,
  NLM_F,
  numberAt,
  struct,
  type Request,
} from './codec';

const RTM = { NEWADDR: 20, DELADDR: 21, GETADDR: 22 };
const IFA = { ADDRESS: 1, LOCAL: 2 };
const IFA_F_NODAD = 2;
const RT_SCOPE_LINK = 253;
const ifaddrmsgBytes = 8;
const { EADDRNOTAVAIL, ENODEV } = constants.errno;

export interface FoundAddress {
  readonly index: number;
  /** With prefix length. */
  readonly address: string;
}

export function split(prefixed: string): [ip: string, length: number] {
  const [, ip, length] = /^(.+)\/(\d{1,3})$/.exec(prefixed) ?? [];
  if (ip === undefined) throw new Error(`'${prefixed}' has no prefix length`);
  return [ip, Number(length)];
}

function addressBuffers(index: number, address: string): Buffer[] {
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
    buffers: addressBuffers(index, address),
    label: `addr replace ${address}`,
  };
}

export function deleteAddress(index: number, address: string): Request {
  const tolerates = [EADDRNOTAVAIL, ENODEV];
  return { type: RTM.DELADDR, buffers: addressBuffers(index, address), tolerates };
}

export const getAddresses: Request = { type: RTM.GETADDR, buffers: [Buffer.alloc(ifaddrmsgBytes)] };

export const isOfIp = (body: Buffer): boolean => body[0] === AF.INET || body[0] === AF.INET6;

/** Leaves out link-scope addresses. */
export function parseAddress(body: Buffer): FoundAddress | undefined {
  const [, length, , scope] = body;
  if (!isOfIp(body) || scope === RT_SCOPE_LINK) return undefined;
  const found = new Attributes(body, ifaddrmsgBytes);
  const ip = found.ip(IFA.LOCAL) ?? found.ip(IFA.ADDRESS);
  return { index: numberAt(body, 4, 4), address: `${ip}/${length}` };
}
