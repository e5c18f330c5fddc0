// Small questions about the host's own namespace and about sandboxes. They are asked in the calling thread.

import { tryOr } from '@skein/basics';
import { readOwnFile } from '@skein/machine';
import { Socket } from 'node:net';
import type { DuplexOptions } from 'node:stream';
import { deleteAddress, getAddresses, parseAddress, putAddress } from './address-messages';
import { familyOf, SOCK } from './codec';
import { getConnections, parseConnection } from './connection-messages';
import { pairKey } from './learned-maps';
import { inNamespace, loadLibc, openSocket, type Libc } from './libc';
import { getLinkBytes, loopbackIndex, parseLinkBytes, type LinkBytes } from './link-messages';
import { NETLINK, NetlinkSocket } from './netlink-socket';
import { forwardChainsOf } from './nftables-messages';
import { OpenNamespace } from './open-namespace';
import { socketsOf, TCP } from './socket-messages';

export interface SandboxInterface {
  readonly name: string;
  readonly mac: string;
  readonly isUp: boolean;
  /** With prefix length. */
  readonly addresses: readonly string[];
}

/** Null if there is no network namespace at this path. */
export async function inspect<T>(
  path: string,
  ask: (namespace: OpenNamespace) => Promise<T>,
): Promise<T | null> {
  using namespace = OpenNamespace.at(await loadLibc(), path);
  return namespace === undefined ? null : await ask(namespace);
}

/** Null if there is no network namespace at this path. */
export function interfacesOf(sandbox: string): Promise<SandboxInterface[] | null> {
  return inspect(sandbox, async (namespace) => {
    const all = await namespace.socket.list(getAddresses, parseAddress);
    return (await namespace.links()).map(({ index, name, mac, isUp }) => {
      const addresses = all.filter((each) => each.index === index).map((each) => each.address);
      return { name, mac, isUp, addresses };
    });
  });
}

/** Only a container's own end of its veth counts the packets that the fast path has delivered. */
export function linkBytesOf(sandbox: string): Promise<LinkBytes[] | null> {
  return inspect(sandbox, (namespace) => namespace.socket.list(getLinkBytes, parseLinkBytes));
}

/** Each namespace has its own count, and all have the same limit. Null if it tracks none. */
export function trackedConnections(path: string): Promise<{ count: number; most: number } | null> {
  return inspect(path, async (namespace) => {
    const read = (name: string): number =>
      Number(namespace.inside(() => readOwnFile(`/proc/sys/net/netfilter/nf_conntrack_${name}`)));
    return tryOr(() => ({ count: read('count'), most: read('max') }), null);
  });
}

/** The number of open TCP connections that programs in the sandbox have accepted at these addresses. */
export async function acceptedConnections(
  sandbox: string,
  addresses: readonly string[],
): Promise<number> {
  const states = [TCP.LISTEN, TCP.SYN_RECV, TCP.ESTABLISHED, TCP.CLOSE_WAIT];
  const sockets = (await inspect(sandbox, (at) => socketsOf(at, 'tcp', states))) ?? [];
  const listening = sockets.filter(({ state }) => state === TCP.LISTEN);
  const ports = new Set(listening.map(({ local }) => local.port));
  return sockets.filter(
    ({ state, local, remote }) =>
      state !== TCP.LISTEN &&
      ports.has(local.port) &&
      addresses.includes(local.address) &&
      !addresses.includes(remote.address),
  ).length;
}

/** Returns those of these `pairKey`s that have an open TCP connection or a UDP flow. */
export async function connectedAmong(
  netns: string,
  pairs: ReadonlySet<string>,
): Promise<Set<string>> {
  const connected = new Set<string>();
  const pairIn = (body: Buffer): string | undefined => {
    const open = parseConnection(body, () => true);
    return open && pairKey({ client: open.client.address, server: open.destination.address });
  };
  await inspect(netns, async (namespace) => {
    using socket = namespace.openSocket(NETLINK.NETFILTER);
    for await (const batch of socket.batches(getConnections, pairIn))
      for (const pair of batch) if (pairs.has(pair)) connected.add(pair);
  });
  return connected;
}

/** A socket in a namespace, which can then be connected to this address. Node would create it in the host's namespace. */
export async function tcpSocketIn(
  netns: string,
  address: string,
  buffer?: Pick<DuplexOptions, 'readableHighWaterMark'>,
): Promise<Socket> {
  const libc = await loadLibc();
  const fd = inNamespace(libc, netns, () => openSocket(libc, familyOf(address), SOCK.STREAM));
  return new Socket({ fd, allowHalfOpen: true, ...buffer });
}

/** Gives the host's `lo` an address with prefix length, or takes it away. */
export function changeLoopbackAddress(
  libc: Libc,
  action: 'put' | 'remove',
  prefixed: string,
): void {
  using socket = new NetlinkSocket(libc, NETLINK.ROUTE);
  socket.run((action === 'put' ? putAddress : deleteAddress)(loopbackIndex, prefixed));
}

/** Of the host's nftables. */
export async function forwardChains(word: string): Promise<ReturnType<typeof forwardChainsOf>> {
  using socket = new NetlinkSocket(await loadLibc(), NETLINK.NETFILTER);
  return forwardChainsOf(socket, word);
}
