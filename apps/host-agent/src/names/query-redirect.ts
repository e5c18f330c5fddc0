// The nftables rules that send a Docker container's DNS queries to Skein's sockets. For TCP and for UDP, in the output hook before NAT:
//
//   ip daddr 127.0.0.11 ip saddr != 127.0.83.107 th dport 53  th dport set 61053 notrack
//   ip saddr 127.0.0.11 th sport 61053                        th sport set 53 notrack
//
// They keep no state, so they also apply to a socket that a program has used for long, as nginx does. They are written with netlink, not
// with `nft`, to be there before the container's program starts, and to belong to this process: if it dies, the kernel deletes them and
// Docker answers again.

import { close, closeSync } from 'node:fs';
import { endianness } from 'node:os';
import { getSystemErrorName } from 'node:util';
import { address, addressBytes } from '@skein/ip';
import { check, inNamespace, openSocket, type Libc } from '../libc';
import { resolverPort } from './resolver';

export const engineResolver = '127.0.0.11';
/** Queries from this address reach Docker's resolver. */
export const exemptSource = '127.0.83.107';
/** Not 53, which the container may need. Above the ports that the kernel assigns, and the same for the next process. */
export const redirectedPort = 61_053;

// From linux/netlink.h, linux/netfilter/nfnetlink.h and nf_tables.h.
const AF_NETLINK = 16;
const SOCK_RAW = 3;
const NETLINK_NETFILTER = 12;
const NFNL_SUBSYS_NFTABLES = 10;
const NFPROTO_IPV4 = 2;
const NLA_F_NESTED = 0x8000;
const NFT_TABLE_F_OWNER = 2;
const NF_INET_LOCAL_OUT = 3;
const NF_IP_PRI_RAW = -300;
const verbs = { newTable: 0, deleteTable: 2, newChain: 3, newRule: 6 };
const batch = { begin: 16, end: 17 };
const flags = { request: 0x1, create: 0x400, append: 0x800 };
const operators = { equal: 0, unequal: 1 };

const chain = 'output';
const register = 1;

/** Position in the IP header (base 1) or the transport header (base 2). */
type Field = readonly [base: number, offset: number];
const fields = {
  protocol: [1, 9],
  source: [1, 12],
  destination: [1, 16],
  sourcePort: [2, 0],
  destinationPort: [2, 2],
} as const;
const protocols = [
  { number: 6, checksumOffset: 16 },
  { number: 17, checksumOffset: 6 },
];

/** Returns what removes the rules. Throws with the kernel's reason. */
export function redirectQueries(libc: Libc, netns: string): () => void {
  const socket = inNamespace(libc, netns, () =>
    openSocket(libc, AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER),
  );
  try {
    // Named after the process, since the previous one still has its table during an upgrade.
    const owned = table(`skein-names-${process.pid}`, NFT_TABLE_F_OWNER);
    // Closing waits for the kernel, so another thread does it.
    if (commit(libc, socket, owned) === null) return () => close(socket, () => undefined);
    // Before Linux 5.12 tables have no owner, and an earlier process may have left one.
    const name = text(1, 'skein-names');
    const removal = [message(verbs.newTable, name), message(verbs.deleteTable, name)];
    const refusal = commit(libc, socket, [...removal, ...table('skein-names', 0)]);
    if (refusal !== null) throw new Error(`the kernel refuses the nftables rules: ${refusal}`);
    return () => {
      commit(libc, socket, removal);
      close(socket, () => undefined);
    };
  } catch (thrown) {
    closeSync(socket);
    throw thrown;
  }
}

function table(name: string, tableFlags: number): Buffer[] {
  const hook = nested(4, number(1, NF_INET_LOCAL_OUT), number(2, NF_IP_PRI_RAW));
  const rule = (...expressions: Buffer[][]): Buffer =>
    message(verbs.newRule, text(1, name), text(2, chain), nested(4, ...expressions.flat()));
  return [
    message(verbs.newTable, text(1, name), number(2, tableFlags)),
    message(verbs.newChain, text(1, name), text(3, chain), hook, text(7, 'filter')),
    ...protocols.flatMap(({ number: protocol, checksumOffset }) => [
      rule(
        match(fields.destination, addressOf(engineResolver)),
        match(fields.source, addressOf(exemptSource), operators.unequal),
        match(fields.protocol, Buffer.of(protocol)),
        match(fields.destinationPort, portOf(resolverPort)),
        setPort(fields.destinationPort, redirectedPort, checksumOffset),
      ),
      rule(
        match(fields.source, addressOf(engineResolver)),
        match(fields.protocol, Buffer.of(protocol)),
        match(fields.sourcePort, portOf(redirectedPort)),
        setPort(fields.sourcePort, resolverPort, checksumOffset),
      ),
    ]),
  ];
}

function match([base, offset]: Field, value: Buffer, operator = operators.equal): Buffer[] {
  const position = [number(2, base), number(3, offset), number(4, value.length)];
  return [
    expression('payload', number(1, register), ...position),
    expression('cmp', number(1, register), number(2, operator), nested(3, attribute(1, value))),
  ];
}

function setPort([base, offset]: Field, port: number, checksumOffset: number): Buffer[] {
  const position = [number(2, base), number(3, offset), number(4, 2)];
  const checksum = [number(6, 1), number(7, checksumOffset)];
  return [
    expression('immediate', number(1, register), nested(2, attribute(1, portOf(port)))),
    expression('payload', number(5, register), ...position, ...checksum),
    expression('notrack'),
  ];
}

/** All messages or none. The kernel has applied them when the call returns, and answers only errors. Returns the first one. */
function commit(libc: Libc, socket: number, messages: readonly Buffer[]): string | null {
  const mark = (type: number): Buffer =>
    framed(type, flags.request, Buffer.of(0, 0, 0, NFNL_SUBSYS_NFTABLES));
  const bytes = Buffer.concat([mark(batch.begin), ...messages, mark(batch.end)]);
  const kernel = Buffer.concat([native(2, AF_NETLINK), Buffer.alloc(10)]);
  check(libc, 'sendto', libc.sendto(socket, bytes, bytes.length, 0, kernel, kernel.length));
  const answer = new Int32Array(5);
  let refusal: string | null = null;
  while (libc.recv(socket, new Uint8Array(answer.buffer), answer.byteLength, 0) > 0) {
    refusal ??= getSystemErrorName(answer[4] ?? 0);
  }
  return refusal;
}

function message(verb: number, ...attributes: Buffer[]): Buffer {
  const body = Buffer.concat([Buffer.of(NFPROTO_IPV4, 0, 0, 0), ...attributes]);
  const creation = verb === verbs.deleteTable ? 0 : flags.create | flags.append;
  return framed((NFNL_SUBSYS_NFTABLES << 8) | verb, flags.request | creation, body);
}

function framed(type: number, messageFlags: number, body: Buffer): Buffer {
  const header = [native(4, 16 + body.length), native(2, type), native(2, messageFlags)];
  return Buffer.concat([...header, Buffer.alloc(8), body]);
}

function expression(name: string, ...attributes: Buffer[]): Buffer {
  return nested(1, text(1, name), nested(2, ...attributes));
}

/** `type`: its number in the `NFTA_…` list of the surrounding message or expression. */
function attribute(type: number, value: Buffer): Buffer {
  const padding = Buffer.alloc(-value.length & 3);
  return Buffer.concat([native(2, 4 + value.length), native(2, type), value, padding]);
}

function nested(type: number, ...attributes: Buffer[]): Buffer {
  return attribute(type | NLA_F_NESTED, Buffer.concat(attributes));
}

function text(type: number, value: string): Buffer {
  return attribute(type, Buffer.from(`${value}\0`));
}

function number(type: number, value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return attribute(type, bytes);
}

/** Headers are in the processor's byte order, values in that of the network. */
function native(size: number, value: number): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeUIntBE(value, 0, size);
  return endianness() === 'LE' ? bytes.reverse() : bytes;
}

function addressOf(plain: string): Buffer {
  return Buffer.from(addressBytes(address(plain)));
}

function portOf(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}
