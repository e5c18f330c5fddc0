// Tables, chains and rules of nftables as netlink messages, for resolvers and for traces.
// libnftables would take too long for a container that is starting. The numbers are from
// linux/netfilter/nf_tables.h, and the type of an attribute is its number in the `NFTA_…` list.

import { address, addressBytes } from '@skein/ip';
import { attribute, be32, nested, NLM_F, text, type Request } from './codec';
import { nftRequest } from './nftables-messages';

export interface NftTable {
  /** Such as NFPROTO_IPV4 and NFPROTO_IPV6, which equal the address families. */
  readonly family: number;
  readonly name: string;
}

export interface NftChain {
  readonly name: string;
  readonly type: 'filter' | 'nat' | 'route';
  readonly hook: keyof typeof hooks;
  /** For the hook `ingress`. */
  readonly device?: string | undefined;
  readonly priority: number;
  /** Each is a list of expressions. */
  readonly rules: readonly (readonly Buffer[])[];
}

const hooks = { ingress: 0, prerouting: 0, input: 1, output: 3, postrouting: 4 };
const verbs = { newTable: 0, deleteTable: 2, newChain: 3, newRule: 6 };
const operators = { '==': 0, '!=': 1 };

/** Each expression reads what the one before has loaded, so one register is enough. */
export const register = 1;

export function tableRequests(table: NftTable, chains: readonly NftChain[], flags = 0): Request[] {
  const add = (verb: number, ...attributes: Buffer[]): Request => ({
    ...nftRequest(verb, table.family, text(1, table.name), ...attributes),
    flags: NLM_F.CREATE | NLM_F.APPEND,
  });
  return [
    add(verbs.newTable, be32(2, flags)),
    ...chains.flatMap(({ name, type, hook, device, priority, rules }) => {
      const ofDevice = device === undefined ? [] : [text(3, device)];
      const position = nested(4, be32(1, hooks[hook]), be32(2, priority), ...ofDevice);
      return [
        add(verbs.newChain, text(3, name), position, text(7, type)),
        ...rules.map((rule) => add(verbs.newRule, text(2, name), nested(4, ...rule))),
      ];
    }),
  ];
}

/** The table is created first, so that its removal never fails. */
export function tableRemoval(table: NftTable): Request[] {
  return [...tableRequests(table, []), tableDeletion(table)];
}

export function tableDeletion(table: NftTable): Request {
  return nftRequest(verbs.deleteTable, table.family, text(1, table.name));
}

export function expression(name: string, ...attributes: Buffer[]): Buffer {
  return nested(1, text(1, name), nested(2, ...attributes));
}

export function constant(type: number, value: Buffer): Buffer {
  return nested(type, attribute(1, value));
}

export function load(value: Buffer): Buffer {
  return expression('immediate', be32(1, register), constant(2, value));
}

export function drop(): Buffer {
  // Register 0 holds the verdict, and NF_DROP is 0 too.
  return expression('immediate', be32(1, 0), nested(2, nested(2, be32(1, 0))));
}

export function compare(value: Buffer, operator: keyof typeof operators = '=='): Buffer {
  return expression('cmp', be32(1, register), be32(2, operators[operator]), constant(3, value));
}

/** A position in the IP header (base 1) or the transport header (base 2). */
export type HeaderField = readonly [base: number, offset: number];

export function matchField(
  [base, offset]: HeaderField,
  value: Buffer,
  operator?: keyof typeof operators,
): Buffer[] {
  const position = [be32(2, base), be32(3, offset), be32(4, value.length)];
  return [expression('payload', be32(1, register), ...position), compare(value, operator)];
}

const NFT_META_MARK = 3;
const markBytes = (mark: number): Buffer => Buffer.from(Uint32Array.of(mark).buffer);

export function matchMark(mark: number, operator?: keyof typeof operators): Buffer[] {
  const read = expression('meta', be32(1, register), be32(2, NFT_META_MARK));
  return [read, compare(markBytes(mark), operator)];
}

export function setMark(mark: number): Buffer[] {
  return [load(markBytes(mark)), expression('meta', be32(2, NFT_META_MARK), be32(3, register))];
}

export function bytesOfAddress(plain: string): Buffer {
  return Buffer.from(addressBytes(address(plain)));
}
