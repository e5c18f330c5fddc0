// The wire format of netlink (linux/netlink.h): a message is a header, a fixed structure of its type, and attributes. An attribute is a
// length, a type and a value, which may be attributes again. Numbers are in the processor's byte order, except in nftables.

import { endianness } from 'node:os';
import { address, addressBytes, addressFromBytes, formatAddress, mac } from '@skein/ip';

export interface Request {
  readonly type: number;
  /** In addition to NLM_F_REQUEST. */
  readonly flags?: number;
  /** The fixed structure, then the attributes. */
  readonly buffers: readonly Buffer[];
  /** Error numbers that count as success, such as ENOENT for a removal. */
  readonly tolerates?: readonly number[];
  /** Ends the text of its error, if one change has many such requests. */
  readonly label?: string;
}

export interface Message {
  readonly type: number;
  readonly flags: number;
  readonly sequence: number;
  readonly body: Buffer;
}

export const NLM_F = { REPLACE: 0x100, EXCL: 0x200, CREATE: 0x400, APPEND: 0x800, DUMP: 0x300 };
export const AF = { INET: 2, BRIDGE: 7, INET6: 10, NETLINK: 16 };
export const SOCK = { STREAM: 1, RAW: 3 };
export const protocolNumbers = { tcp: 6, udp: 17 };
const NLM_F_REQUEST = 1;
const NLA_F_NESTED = 0x8000;
const NLA_TYPE_MASK = 0x3fff;
export const headerBytes = 16;

const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
const isLittleEndian = endianness() === 'LE';
const aligned = (size: number): number => (size + 3) & ~3;

function write(into: Buffer, at: number, size: number, value: number): void {
  if (isLittleEndian) into.writeUIntLE(value, at, size);
  else into.writeUIntBE(value, at, size);
}

export function numberAt(bytes: Buffer, at: number, size: number): number {
  return isLittleEndian ? bytes.readUIntLE(at, size) : bytes.readUIntBE(at, size);
}

function shortAt(bytes: Buffer, at: number): number {
  const first = bytes[at] ?? 0;
  const second = bytes[at + 1] ?? 0;
  return isLittleEndian ? first | (second << 8) : (first << 8) | second;
}

/** From Node's pool, which `Buffer.alloc` does not use. */
const zeros = (size: number): Buffer => Buffer.allocUnsafe(size).fill(0);

/** Numbers without padding between them. */
export function struct(...fields: (readonly [bytes: number, value: number])[]): Buffer {
  const bytes = zeros(fields.reduce((sum, [size]) => sum + size, 0));
  let at = 0;
  for (const [size, value] of fields) {
    write(bytes, at, size, value);
    at += size;
  }
  return bytes;
}

export function attribute(type: number, value: Uint8Array): Buffer {
  const bytes = zeros(aligned(4 + value.length));
  write(bytes, 0, 2, 4 + value.length);
  write(bytes, 2, 2, type);
  bytes.set(value, 4);
  return bytes;
}

export const nested = (type: number, ...buffers: Buffer[]): Buffer =>
  attribute(type | NLA_F_NESTED, Buffer.concat(buffers));
export const text = (type: number, value: string): Buffer =>
  attribute(type, Buffer.from(`${value}\0`));
export const u8 = (type: number, value: number | boolean): Buffer =>
  attribute(type, Buffer.of(Number(value)));
export const u32 = (type: number, value: number): Buffer => attribute(type, struct([4, value]));
export const be16 = (type: number, value: number): Buffer =>
  attribute(type, Buffer.of(value >> 8, value));
export const be32 = (type: number, value: number): Buffer =>
  attribute(type, Buffer.of(value >> 24, value >> 16, value >> 8, value));
export const ipAttribute = (type: number, value: string): Buffer =>
  attribute(type, addressBytes(address(value)));
export const macAttribute = (type: number, value: string): Buffer =>
  attribute(type, Buffer.from(mac(value).replaceAll(':', ''), 'hex'));

export const ipText = (bytes: Buffer): string =>
  bytes.length === 4 ? bytes.join('.') : formatAddress(addressFromBytes(bytes));

export const familyOf = (ip: string): number => (ip.includes(':') ? AF.INET6 : AF.INET);

/** One datagram with all requests, numbered from `firstSequence` on. */
export function encode(requests: readonly Request[], firstSequence: number): Buffer {
  const all: Buffer[] = [];
  for (const [at, { type, flags = 0, buffers }] of requests.entries()) {
    const size = buffers.reduce((sum, buffer) => sum + buffer.length, headerBytes);
    const sequence = firstSequence + at;
    all.push(struct([4, size], [2, type], [2, flags | NLM_F_REQUEST], [4, sequence], [4, 0]));
    for (const buffer of buffers) all.push(buffer);
  }
  return Buffer.concat(all);
}

export function* messagesIn(datagram: Buffer): Generator<Message> {
  for (let at = 0; at < datagram.length; at += aligned(numberAt(datagram, at, 4))) {
    yield {
      type: numberAt(datagram, at + 4, 2),
      flags: numberAt(datagram, at + 6, 2),
      sequence: numberAt(datagram, at + 8, 4),
      body: datagram.subarray(at + headerBytes, at + numberAt(datagram, at, 4)),
    };
  }
}

/**
 * Received attributes by type. Each method returns undefined for one that is absent. They search
 * and read in place, since a list of connections has millions of attributes.
 */
export class Attributes {
  readonly #bytes: Buffer;
  readonly #start: number;
  readonly #end: number;

  /** `start`: the size of the fixed structure before them. */
  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
  }

  bytes(type: number): Buffer | undefined {
    const at = this.#find(type);
    return at < 0 ? undefined : this.#bytes.subarray(at + 4, at + shortAt(this.#bytes, at));
  }

  /** Empty if it is absent. */
  nested(type: number): Attributes {
    const at = this.#find(type);
    return new Attributes(this.#bytes, at + 4, at < 0 ? 0 : at + shortAt(this.#bytes, at));
  }

  number(type: number): number | undefined {
    const at = this.#find(type);
    return at < 0 ? undefined : numberAt(this.#bytes, at + 4, shortAt(this.#bytes, at) - 4);
  }

  /** A number of netfilter. */
  bigEndian(type: number): number | undefined {
    const at = this.#find(type);
    return at < 0 ? undefined : this.#bytes.readUIntBE(at + 4, shortAt(this.#bytes, at) - 4);
  }

  /** The values in a nested list, whose attributes all have the same type. */
  items(type: number): Buffer[] {
    const list = this.bytes(type) ?? Buffer.alloc(0);
    const items: Buffer[] = [];
    for (let at = 0; at + 4 <= list.length; at += aligned(Math.max(4, numberAt(list, at, 2)))) {
      items.push(list.subarray(at + 4, at + numberAt(list, at, 2)));
    }
    return items;
  }

  text(type: number): string | undefined {
    return this.bytes(type)?.subarray(0, -1).toString();
  }

  ip(type: number): string | undefined {
    const at = this.#find(type);
    return at < 0 ? undefined : rememberedIpText(this.#bytes, at + 4, shortAt(this.#bytes, at) - 4);
  }

  mac(type: number): string | undefined {
    return this.bytes(type)?.reduce((text, byte) => `${text}${text && ':'}${hexDigits[byte]}`, '');
  }

  /** Returns the offset of the first attribute of this type, or -1. */
  #find(type: number): number {
    const bytes = this.#bytes;
    for (let at = this.#start; at + 4 <= this.#end; at += aligned(Math.max(4, shortAt(bytes, at))))
      if ((shortAt(bytes, at + 2) & NLA_TYPE_MASK) === type) return at;
    return -1;
  }
}

/** The texts of the last addresses, by their bytes. Most connections share theirs with others. */
const ipTexts = new Map<number | string, string>();
const maxIpTexts = 256;

function rememberedIpText(bytes: Buffer, at: number, size: number): string {
  const key = size === 4 ? bytes.readInt32BE(at) : bytes.toString('latin1', at, at + size);
  let known = ipTexts.get(key);
  if (known === undefined) {
    if (ipTexts.size >= maxIpTexts) ipTexts.clear();
    known = ipText(bytes.subarray(at, at + size));
    ipTexts.set(key, known);
  }
  return known;
}
