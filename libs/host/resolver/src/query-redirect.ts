// The nftables rules that send a Docker container's DNS queries to Skein's sockets. For TCP and for UDP, in the output hook before NAT:
//
//   ip daddr 127.0.0.11 ip saddr != 127.0.83.107 th dport 53  th dport set 61053 notrack
//   ip saddr 127.0.0.11 th sport 61053                        th sport set 53 notrack
//
// They keep no state, so they also apply to a socket that a program has used for long, as nginx does. They are written as netlink messages,
// without libnftables, to be there before the container's program starts, and to belong to this process: if it dies, the kernel deletes them and
// Docker answers again.

import { close } from 'node:fs';
import {
  AF,
  be32,
  inNamespace,
  NETLINK,
  NetlinkSocket,
  nft,
  nftCommit,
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
const NFT_TABLE_F_OWNER = 2;
const NF_IP_PRI_RAW = -300;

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
    const removal = nft.tableRemoval({ family: AF.INET, name: 'skein-names' });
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

function table(name: string, flags: number): Request[] {
  const resolver = nft.bytesOfAddress(engineResolver);
  const rules = protocols.flatMap(({ number: protocol, checksumOffset }) => [
    [
      ...nft.matchField(fields.destination, resolver),
      ...nft.matchField(fields.source, nft.bytesOfAddress(exemptSource), '!='),
      ...nft.matchField(fields.protocol, Buffer.of(protocol)),
      ...nft.matchField(fields.destinationPort, portOf(resolverPort)),
      ...setPort(fields.destinationPort, redirectedPort, checksumOffset),
    ],
    [
      ...nft.matchField(fields.source, resolver),
      ...nft.matchField(fields.protocol, Buffer.of(protocol)),
      ...nft.matchField(fields.sourcePort, portOf(redirectedPort)),
      ...setPort(fields.sourcePort, resolverPort, checksumOffset),
    ],
  ]);
  return nft.tableRequests(
    { family: AF.INET, name },
    [{ name: 'output', type: 'filter', hook: 'output', priority: NF_IP_PRI_RAW, rules }],
    flags,
  );
}

function setPort([base, offset]: nft.HeaderField, port: number, checksumOffset: number): Buffer[] {
  const position = [be32(2, base), be32(3, offset), be32(4, 2)];
  const checksum = [be32(6, 1), be32(7, checksumOffset)];
  return [
    nft.load(portOf(port)),
    nft.expression('payload', be32(5, nft.register), ...position, ...checksum),
    nft.expression('notrack'),
  ];
}

function portOf(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}
