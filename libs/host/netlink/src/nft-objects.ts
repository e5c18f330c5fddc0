// Reads the chains, sets, elements and counters of a table by netlink. libnftables would fetch and print them in one call, which blocks for
// seconds in a network with thousands of services. The numbers are from linux/netfilter/nf_tables.h, and from nft's datatype.h.

import { constants } from 'node:os';
import {
  markText,
  type Chain,
  type Counter,
  type Hook,
  type NamedSet,
  type SetElement,
} from '@skein/kernel';
import { Attributes, ipText, numberAt, text, type Request } from './codec';
import type { NetlinkSocket } from './netlink-socket';
import { familyAndName, nfgenmsgBytes, tableRequest } from './nftables-messages';

const NFT_MSG = { GETCHAIN: 4, GETSET: 10, GETSETELEM: 13, GETOBJ: 19 };
/** The same for chains, sets, lists of elements and counters. */
const NFTA_TABLE = 1;
const NFTA_CHAIN = { NAME: 3, HOOK: 4, POLICY: 5, TYPE: 7 };
const NFTA_HOOK = { HOOKNUM: 1, PRIORITY: 2, DEV: 3, DEVS: 4 };
const NFTA_SET = { NAME: 2, FLAGS: 3, KEY_TYPE: 4, DATA_TYPE: 6, OBJ_TYPE: 15 };
const NFT_SET = { ANONYMOUS: 1, INTERVAL: 4, TIMEOUT: 0x10 };
const NFTA_SET_ELEM_LIST = { SET: 2, ELEMENTS: 3 };
const NFTA_SET_ELEM = { KEY: 1, DATA: 2, EXPIRATION: 5, EXPR: 7, OBJREF: 9 };
const NFTA_EXPR_DATA = 2;
const NFTA_DATA = { VALUE: 1, VERDICT: 2 };
const NFTA_VERDICT = { CODE: 1, CHAIN: 2 };
const NFTA_OBJ = { NAME: 2, TYPE: 3, DATA: 4 };
const NFTA_COUNTER = { BYTES: 1, PACKETS: 2 };
const NFT_OBJECT_COUNTER = 1;
const NFT_DATA_VERDICT = 0xffff_ff00;
const verdicts = new Map([
  [0, 'drop'],
  [1, 'accept'],
  [-1, 'continue'],
  [-3, 'jump'],
  [-4, 'goto'],
  [-5, 'return'],
]);
const hookNames = ['prerouting', 'input', 'forward', 'output', 'postrouting', 'ingress'];
const netdevHookNames = ['ingress', 'egress'];

interface FieldType {
  readonly name: string;
  readonly bytes: number;
  readonly print: (bytes: Buffer) => string;
}

const macText = (bytes: Buffer): string => bytes.toString('hex').replace(/..(?!$)/g, '$&:');
const fieldTypes = new Map<number, FieldType>([
  [7, { name: 'ipv4_addr', bytes: 4, print: ipText }],
  [8, { name: 'ipv6_addr', bytes: 16, print: ipText }],
  [9, { name: 'ether_addr', bytes: 6, print: macText }],
  [12, { name: 'inet_proto', bytes: 1, print: (bytes) => String(bytes[0]) }],
  [13, { name: 'inet_service', bytes: 2, print: (bytes) => String(bytes.readUInt16BE()) }],
  [19, { name: 'mark', bytes: 4, print: (bytes) => markText(numberAt(bytes, 0, 4)) }],
  [20, { name: 'iface_index', bytes: 4, print: (bytes) => String(numberAt(bytes, 0, 4)) }],
  [23, { name: 'classid', bytes: 4, print: (bytes) => markText(numberAt(bytes, 0, 4)) }],
  [41, { name: 'ifname', bytes: 16, print: (bytes) => bytes.toString().replace(/\0.*/s, '') }],
]);

interface InTable {
  readonly netns: string;
  readonly table: string;
}

/** Some kernels list the objects of all tables of the family. */
function listOf<T>(
  socket: NetlinkSocket,
  verb: number,
  table: string,
  parse: (found: Attributes) => T | undefined,
): Promise<T[]> {
  return socket.list(requestFor(verb, table), (body) => {
    const found = new Attributes(body, nfgenmsgBytes);
    return found.text(NFTA_TABLE) === familyAndName(table)[1] ? parse(found) : undefined;
  });
}

function requestFor(verb: number, table: string, ...more: Buffer[]): Request {
  // Another program may delete the table or the set meanwhile.
  return { ...tableRequest(verb, table, ...more), tolerates: [constants.errno.ENOENT] };
}

/** Without their rules. */
export function readChains(socket: NetlinkSocket, place: InTable): Promise<Chain[]> {
  return listOf(socket, NFT_MSG.GETCHAIN, place.table, (found): Chain => {
    const name = found.text(NFTA_CHAIN.NAME) ?? '';
    const hook = hookOf(found, place.table);
    return { kind: 'chain', ...place, name, rules: [], ...(hook && { hook }) };
  });
}

function hookOf(chain: Attributes, table: string): Hook | undefined {
  const hook = chain.nested(NFTA_CHAIN.HOOK);
  const number = hook.bigEndian(NFTA_HOOK.HOOKNUM);
  if (number === undefined) return undefined;
  const devices = hook.items(NFTA_HOOK.DEVS).map((name) => name.subarray(0, -1).toString());
  const device = hook.text(NFTA_HOOK.DEV) ?? devices.join(', ');
  return {
    type: chain.text(NFTA_CHAIN.TYPE) ?? '',
    name: (table.startsWith('netdev ') ? netdevHookNames : hookNames)[number] ?? '',
    priority: (hook.bigEndian(NFTA_HOOK.PRIORITY) ?? 0) | 0,
    policy: verdicts.get(chain.bigEndian(NFTA_CHAIN.POLICY) ?? 1) ?? '',
    ...(device !== '' && { device }),
  };
}

export function readCounters(socket: NetlinkSocket, place: InTable): Promise<Counter[]> {
  return listOf(socket, NFT_MSG.GETOBJ, place.table, (found): Counter | undefined => {
    if (found.bigEndian(NFTA_OBJ.TYPE) !== NFT_OBJECT_COUNTER) return undefined;
    const data = found.nested(NFTA_OBJ.DATA);
    const count = (type: number): number => Number(data.bytes(type)?.readBigUInt64BE() ?? 0);
    const counted = { packets: count(NFTA_COUNTER.PACKETS), bytes: count(NFTA_COUNTER.BYTES) };
    return { kind: 'counter', ...place, name: found.text(NFTA_OBJ.NAME) ?? '', counted };
  });
}

export interface CountedElement {
  readonly set: string;
  readonly key: Buffer;
  /** Packets. */
  readonly count: number;
  readonly expiresInMs: number;
}

/** Of the sets whose names have this prefix. Each element has a counter and a timeout. */
export async function readCountedElements(
  socket: NetlinkSocket,
  table: string,
  prefix: string,
): Promise<CountedElement[]> {
  const sets = await listOf(socket, NFT_MSG.GETSET, table, (found) => found.text(NFTA_SET.NAME));
  const long = (bytes: Buffer | undefined): number => Number(bytes?.readBigUInt64BE() ?? 0);
  const groups: CountedElement[][] = [];
  for (const set of sets.filter((name) => name.startsWith(prefix))) {
    const elements = await elementsOf(socket, table, set, (found) => {
      const counter = found.nested(NFTA_SET_ELEM.EXPR).nested(NFTA_EXPR_DATA);
      return {
        set,
        // A copy, since the socket uses its buffer again.
        key: Buffer.from(found.nested(NFTA_SET_ELEM.KEY).bytes(NFTA_DATA.VALUE) ?? []),
        count: long(counter.bytes(NFTA_COUNTER.PACKETS)),
        expiresInMs: long(found.bytes(NFTA_SET_ELEM.EXPIRATION)),
      };
    });
    groups.push(elements);
  }
  return groups.flat();
}

async function elementsOf<T>(
  socket: NetlinkSocket,
  table: string,
  set: string,
  parse: (found: Attributes) => T,
): Promise<T[]> {
  const request = requestFor(NFT_MSG.GETSETELEM, table, text(NFTA_SET_ELEM_LIST.SET, set));
  const lists = await socket.list(request, (body) =>
    new Attributes(body, nfgenmsgBytes)
      .items(NFTA_SET_ELEM_LIST.ELEMENTS)
      .map((item) => parse(new Attributes(item))),
  );
  return lists.flat();
}

interface FoundSet {
  readonly set: NamedSet;
  /** Undefined: its elements are not read. */
  readonly key: readonly FieldType[] | undefined;
  readonly value: readonly FieldType[] | undefined;
}

/** Each set is followed by its elements. */
export async function readSets(
  socket: NetlinkSocket,
  place: InTable,
): Promise<(NamedSet | SetElement)[]> {
  const sets = await listOf(socket, NFT_MSG.GETSET, place.table, (found) => setOf(found, place));
  const groups: (NamedSet | SetElement)[][] = [];
  for (const { set, key, value } of sets) {
    groups.push([set]);
    if (key === undefined) continue;
    const parse = (found: Attributes): SetElement => elementOf(found, set, key, value);
    groups.push(await elementsOf(socket, place.table, set.name, parse));
  }
  return groups.flat();
}

function setOf(found: Attributes, place: InTable): FoundSet | undefined {
  const flags = found.bigEndian(NFTA_SET.FLAGS) ?? 0;
  if ((flags & NFT_SET.ANONYMOUS) !== 0) return undefined;
  const dataType = found.bigEndian(NFTA_SET.DATA_TYPE);
  const keyType = (flags & NFT_SET.INTERVAL) === 0 ? found.bigEndian(NFTA_SET.KEY_TYPE) : undefined;
  const [key, value] = [fieldsOf(keyType), fieldsOf(dataType)];
  const nameOf = (fields: typeof key) => fields?.map(({ name }) => name).join(' . ') ?? 'other';
  const names = [nameOf(key)];
  if (dataType !== undefined) names.push(dataType === NFT_DATA_VERDICT ? 'verdict' : nameOf(value));
  if (found.bytes(NFTA_SET.OBJ_TYPE) !== undefined) names.push('counter');
  const name = found.text(NFTA_SET.NAME) ?? '';
  const set: NamedSet = { kind: 'set', ...place, name, type: names.join(' : ') };
  // Elements that expire are the set's `content`.
  if ((flags & NFT_SET.TIMEOUT) === 0) return { set, key, value };
  return { set: { ...set, hasTimeouts: true }, key: undefined, value };
}

/** The number of a type has six bits for each field. Undefined if Skein does not use one of them. */
function fieldsOf(type = 0): FieldType[] | undefined {
  const last = fieldTypes.get(type & 0x3f);
  const before = type < 0x40 ? [] : fieldsOf(type >>> 6);
  return last && before && [...before, last];
}

function elementOf(
  found: Attributes,
  { netns, table, name: set }: NamedSet,
  keyFields: readonly FieldType[],
  valueFields: readonly FieldType[] = [],
): SetElement {
  const key = printed(found.nested(NFTA_SET_ELEM.KEY).bytes(NFTA_DATA.VALUE), keyFields);
  const counter = found.text(NFTA_SET_ELEM.OBJREF);
  if (counter !== undefined) return { kind: 'element', netns, table, set, key, counter };
  if (found.bytes(NFTA_SET_ELEM.DATA) === undefined)
    return { kind: 'element', netns, table, set, key };
  const data = found.nested(NFTA_SET_ELEM.DATA);
  const bytes = data.bytes(NFTA_DATA.VALUE);
  const value = bytes ? printed(bytes, valueFields) : verdictOf(data.nested(NFTA_DATA.VERDICT));
  return { kind: 'element', netns, table, set, key, value };
}

function verdictOf(found: Attributes): string {
  const verdict = verdicts.get((found.bigEndian(NFTA_VERDICT.CODE) ?? 0) | 0) ?? 'other';
  const chain = found.text(NFTA_VERDICT.CHAIN);
  return chain === undefined ? verdict : `${verdict} ${chain}`;
}

/** Each field starts at a multiple of four bytes. The element for all other keys has no bytes. */
function printed(bytes: Buffer | undefined, fields: readonly FieldType[]): string {
  if (bytes === undefined) return '*';
  let at = 0;
  const texts = fields.map(({ bytes: size, print }) => {
    const field = bytes.subarray(at, at + size);
    at += (size + 3) & ~3;
    return print(field);
  });
  return texts.join(' . ');
}
