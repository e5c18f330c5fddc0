// The nftables rules that send a Docker container's DNS queries to Skein's sockets. For TCP and for UDP, in the output hook before NAT:
//
//   ip daddr 127.0.0.11 ip saddr != 127.0.83.107 th dport 53  th dport set 61053 notrack
//   ip saddr 127.0.0.11 th sport 61053                        th sport set 53 notrack
//
// They keep no state, so they also apply to a socket that a program has used for long, as nginx does. They are written as netlink messages,
// without libnftables, to be there before the container's program starts, and to belong to this process: if it dies, the kernel deletes them and
// Docker answers again.

import { close } from 'node:fs';
import { address, addressBytes } from '@skein/ip';
import {
  attribute,
  be32,
  inNamespace,
  nested,
  NETLINK,
  NetlinkSocket,
  nftCommit,
  nftRequest,
  NLM_F,
  text,
  type Libc,
  type Request,
} from '@skein/netlink';
import { resolverPort } from './resolver';

export const engineResolver = '127.0.0.11';
/** Queries from this address reach Docker's resolver. */
export const exemptSource = '127.0.83.107';
/** Not 53, which the container may need. Above the ports that the kernel assigns, and the same for the next process. */
export const redirectedPort = 61_053;

// From linux/netfilter/nfnetlink.h and nf_tables.h.
const NFPROTO_IPV4 = 2;
const NFT_TABLE_F_OWNER = 2;
const NF_INET_LOCAL_OUT = 3;
const NF_IP_PRI_RAW = -300;
const verbs = { newTable: 0, deleteTable: 2, newChain: 3, newRule: 6 };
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
  const socket = inNamespace(libc, netns, () => new NetlinkSocket(libc, NETLINK.NETFILTER));
  try {
    // Named after the process, since the previous one still has its table during an upgrade.
    const owned = table(`skein-names-${process.pid}`, NFT_TABLE_F_OWNER);
    // Closing waits for the kernel, so another thread does it.
    if (nftCommit(socket, owned) === undefined)
      return () => close(socket.descriptor, () => undefined);
    // Before Linux 5.12 tables have no owner, and an earlier process may have left one.
    const name = text(1, 'skein-names');
    const removal = [message(verbs.newTable, name), message(verbs.deleteTable, name)];
    const refusal = nftCommit(socket, [...removal, ...table('skein-names', 0)]);
    if (refusal !== undefined)
      throw new Error(`the kernel refuses the nftables rules: ${refusal.message}`);
    return () => {
      nftCommit(socket, removal);
      close(socket.descriptor, () => undefined);
    };
  } catch (thrown) {
    socket.close();
    throw thrown;
  }
}

function table(name: string, tableFlags: number): Request[] {
  const hook = nested(4, be32(1, NF_INET_LOCAL_OUT), be32(2, NF_IP_PRI_RAW));
  const rule = (...expressions: Buffer[][]): Request =>
    message(verbs.newRule, text(1, name), text(2, chain), nested(4, ...expressions.flat()));
  return [
    message(verbs.newTable, text(1, name), be32(2, tableFlags)),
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
  const position = [be32(2, base), be32(3, offset), be32(4, value.length)];
  return [
    expression('payload', be32(1, register), ...position),
    expression('cmp', be32(1, register), be32(2, operator), nested(3, attribute(1, value))),
  ];
}

function setPort([base, offset]: Field, port: number, checksumOffset: number): Buffer[] {
  const position = [be32(2, base), be32(3, offset), be32(4, 2)];
  const checksum = [be32(6, 1), be32(7, checksumOffset)];
  return [
    expression('immediate', be32(1, register), nested(2, attribute(1, portOf(port)))),
    expression('payload', be32(5, register), ...position, ...checksum),
    expression('notrack'),
  ];
}

function message(verb: number, ...attributes: Buffer[]): Request {
  const flags = verb === verbs.deleteTable ? 0 : NLM_F.CREATE | NLM_F.APPEND;
  return { ...nftRequest(verb, NFPROTO_IPV4, ...attributes), flags };
}

/** The attributes' types are their numbers in the `NFTA_…` list of the expression. */
function expression(name: string, ...attributes: Buffer[]): Buffer {
  return nested(1, text(1, name), nested(2, ...attributes));
}

function addressOf(plain: string): Buffer {
  return Buffer.from(addressBytes(address(plain)));
}

function portOf(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}
