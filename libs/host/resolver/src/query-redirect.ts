// The nftables rules that send DNS queries from port 53 to Skein's sockets, so that the port stays
// free for other programs. Each rule exists for TCP and for UDP. They are written as netlink
// messages, without libnftables, to be there before a container's program starts.

import { close } from 'node:fs';
import { resolverAddress } from '@skein/names';
import {
  AF,
  be32,
  inNamespace,
  NETLINK,
  NetlinkSocket,
  nft,
  nftCommit,
  tablesOf,
  type Libc,
  type Request,
} from '@skein/netlink';
import { guardChains } from './engine-guard';
import { resolverPort } from './resolver';

export const engineResolver = '127.0.0.11';
/** Queries from this address reach Docker's resolver. */
export const exemptSource = '127.0.83.107';
/** Not 53, which the container may need. Above the ports that the kernel assigns, and the same for the next process. */
export const redirectedPort = 61_053;
/** On the host. No other user can bind it, and it is below the ranges that containers publish. */
export const hostPort = 293;

const sharedTable = { family: AF.INET, name: 'skein-names' };
/** Named after the process, since the previous one still has its table during an upgrade. */
const ownTable = { family: AF.INET, name: `${sharedTable.name}-${process.pid}` };

// From linux/netfilter/nfnetlink.h and nf_tables.h.
const NFT_TABLE_F_OWNER = 2;
const NFT_NAT_DNAT = 1;
const NFT_CT_ZONE = 17;
const beforeDocker = -110;
const zone = 0x534b;
const zoning = { name: 'output', type: 'filter', hook: 'output', priority: -290 } as const;
/** On the host, queries change after the firewall, and answers before connection tracking. */
const filters = {
  input: { name: 'input', type: 'filter', hook: 'input', priority: 300 },
  output: { name: 'output', type: 'filter', hook: 'output', priority: -300 },
} as const;
const refused = 'the kernel refuses the nftables rules';

const protocolField = [1, 9] as const;
const source = { address: [1, 12], port: [2, 0] } as const;
const destination = { address: [1, 16], port: [2, 2] } as const;
const ipv6Destination = [1, 24] as const;
type Side = typeof source | typeof destination;
const protocols = [
  { number: 6, checksumOffset: 16 },
  { number: 17, checksumOffset: 6 },
];

export interface QueryRedirect {
  /** Lets only queries with this mark reach Docker's resolver. Undefined: all. Throws if it fails. */
  guardEngine(mark: number | undefined): void;
  remove(): void;
}

/**
 * Adds these rules to a Docker container, or throws.
 *
 *   ip saddr != 127.0.83.107 ip daddr 127.0.0.11 th dport 53  ct zone set 21323, dnat to :61053
 *   ip saddr 127.0.0.11 th sport 61053                        ct zone set 21323
 *
 * In their own zone they also apply to a socket that a program has used for long, as nginx does. If
 * this process dies, the kernel deletes them, and Docker answers such a socket again at once.
 */
export function redirectQueries(libc: Libc, netns: string): QueryRedirect {
  const isClient = nft.matchField(source.address, nft.bytesOfAddress(exemptSource), '!=');
  const queries = protocols.map(({ number }) => [
    ...isClient,
    ...matchPort(destination, engineResolver, number, resolverPort),
  ]);
  const answers = protocols.map(({ number }) =>
    matchPort(source, engineResolver, number, redirectedPort),
  );
  const setZone = [
    nft.load(Buffer.from(Uint16Array.of(zone).buffer)),
    nft.expression('ct', be32(2, NFT_CT_ZONE), be32(4, nft.register)),
  ];
  const chains = [
    { ...zoning, rules: [...queries, ...answers].map((match) => [...match, ...setZone]) },
    natChain('output', queries, redirectedPort),
  ];
  const socket = inNamespace(libc, netns, () => new NetlinkSocket(libc, NETLINK.NETFILTER));
  const commit = (requests: Request[]): void => {
    const refusal = nftCommit(socket, requests);
    if (refusal !== undefined) throw new Error(`${refused}: ${refusal.message}`);
  };
  const hasOwner =
    nftCommit(socket, nft.tableRequests(ownTable, chains, NFT_TABLE_F_OWNER)) === undefined;
  const { family, name } = hasOwner ? ownTable : sharedTable;
  const guardTable = { family, name: `${name}-guard` };
  // Before Linux 5.12 tables have no owner, and an earlier process may have left them.
  const removal = hasOwner ? [] : [sharedTable, guardTable].flatMap(nft.tableRemoval);
  try {
    if (!hasOwner) commit([...removal, ...nft.tableRequests(sharedTable, chains)]);
  } catch (thrown) {
    socket.close();
    throw thrown;
  }
  return {
    guardEngine: (mark) => {
      if (mark === undefined) return commit([nft.tableDeletion(guardTable)]);
      const guard = guardChains(engineResolver, portOf(redirectedPort), mark);
      commit(nft.tableRequests(guardTable, guard, hasOwner ? NFT_TABLE_F_OWNER : 0));
    },
    remove: () => {
      if (!hasOwner) nftCommit(socket, removal);
      // Closing waits for the kernel, so another thread does it.
      close(socket.descriptor, () => undefined);
    },
  };
}

/**
 * Replaces these rules in a Podman container. They need no process, so they have no owner.
 *
 *   ip daddr SERVER th dport 53          dnat to 169.254.83.107
 *   ip daddr 169.254.83.107 th dport 53  masquerade
 *   ip6 daddr SERVER th dport 53         drop, so that a client goes on to the next server at once
 */
export function redirectToSkein(
  libc: Libc,
  netns: string,
  ipv4Servers: readonly string[],
  ipv6Servers: readonly string[],
): void {
  const toPort = (server: string): Buffer[][] =>
    protocols.map(({ number }) => matchPort(destination, server, number, resolverPort));
  const translate = [
    nft.load(nft.bytesOfAddress(resolverAddress)),
    nft.expression('nat', be32(1, NFT_NAT_DNAT), be32(2, AF.INET), be32(3, nft.register)),
  ];
  const toSkein = ipv4Servers.flatMap(toPort).map((match) => [...match, ...translate]);
  const fromOwn = toPort(resolverAddress).map((match) => [...match, nft.expression('masq')]);
  const dropped = ipv6Servers.map((server) => [
    ...nft.matchField(ipv6Destination, nft.bytesOfAddress(server)),
    ...nft.matchField(destination.port, portOf(resolverPort)),
    nft.drop(),
  ]);
  const nat = { type: 'nat', priority: beforeDocker } as const;
  const natChains: nft.NftChain[] = [
    { ...nat, name: 'output', hook: 'output', rules: toSkein },
    { ...nat, name: 'postrouting', hook: 'postrouting', rules: fromOwn },
  ];
  const ipv6Table = { ...sharedTable, family: AF.INET6 };
  const requests = [
    ...nft.tableRemoval(sharedTable),
    ...nft.tableRemoval(ipv6Table),
    ...(toSkein.length > 0 ? nft.tableRequests(sharedTable, natChains) : []),
    ...(dropped.length > 0 ? nft.tableRequests(ipv6Table, [{ ...zoning, rules: dropped }]) : []),
  ];
  const socket = inNamespace(libc, netns, () => new NetlinkSocket(libc, NETLINK.NETFILTER));
  try {
    const refusal = nftCommit(socket, requests);
    if (refusal !== undefined) throw new Error(`${refused}: ${refusal.message}`);
  } finally {
    // Closing waits for the kernel, so another thread does it.
    close(socket.descriptor, () => undefined);
  }
}

/**
 * Adds the host's table if it is missing, in place of those of earlier processes. It has no owner,
 * or nft would refuse to load a ruleset that the operator has saved. The host's firewall sees only
 * port 53. The NAT rules change nothing, but keep those of `-p 53:53` from taking the query.
 */
export function redirectHostQueries(socket: NetlinkSocket): void {
  const names = tablesOf(socket, sharedTable.name).map(({ table }) => table.replace('ip ', ''));
  if (names.join() === ownTable.name) return;
  const removals = names.flatMap((name) => nft.tableRemoval({ family: AF.INET, name }));
  const write = (...chains: nft.NftChain[]) =>
    nftCommit(socket, [...removals, ...nft.tableRequests(ownTable, chains)]);
  const queries = setPort(destination, resolverAddress, resolverPort, hostPort);
  const answers = setPort(source, resolverAddress, hostPort, resolverPort);
  const input = { ...filters.input, rules: queries };
  const output = { ...filters.output, rules: answers };
  // In a user namespace the kernel may refuse to write headers. NAT then changes the port.
  const refusal = write(input, output, ...natChains(resolverPort)) && write(...natChains(hostPort));
  if (refusal !== undefined) throw new Error(`${refused}: ${refusal.message}`);
}

export function removeHostRedirect(socket: NetlinkSocket): void {
  nftCommit(socket, nft.tableRemoval(ownTable));
}

function natChains(port: number): nft.NftChain[] {
  const queries = protocols.map(({ number }) =>
    matchPort(destination, resolverAddress, number, resolverPort),
  );
  return [natChain('prerouting', queries, port), natChain('output', queries, port)];
}

function natChain(hook: 'prerouting' | 'output', matches: Buffer[][], port: number): nft.NftChain {
  const rules = matches.map((match) => [
    ...match,
    nft.load(portOf(port)),
    nft.expression('nat', be32(1, NFT_NAT_DNAT), be32(2, AF.INET), be32(5, nft.register)),
  ]);
  return { name: `nat-${hook}`, type: 'nat', hook, priority: beforeDocker, rules };
}

function setPort(side: Side, address: string, from: number, to: number): Buffer[][] {
  const position = [be32(2, side.port[0]), be32(3, side.port[1]), be32(4, 2)];
  return protocols.map(({ number, checksumOffset }) => [
    ...matchPort(side, address, number, from),
    nft.load(portOf(to)),
    nft.expression(
      'payload',
      be32(5, nft.register),
      ...position,
      be32(6, 1),
      be32(7, checksumOffset),
    ),
  ]);
}

function matchPort(side: Side, address: string, protocol: number, port: number): Buffer[] {
  return [
    ...nft.matchField(side.address, nft.bytesOfAddress(address)),
    ...nft.matchField(protocolField, Buffer.of(protocol)),
    ...nft.matchField(side.port, portOf(port)),
  ];
}

function portOf(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}
