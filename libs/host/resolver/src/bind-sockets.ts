// Opens sockets in another network namespace. The kernel creates a socket in the namespace of the calling thread, so this thread enters
// the other namespace, binds the sockets, and returns before any other code runs.

import type { Socket } from 'node:dgram';
import { closeSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { constants } from 'node:os';
import { tryOr } from '@skein/basics';
import { address, addressBytes } from '@skein/ip';
import {
  AF,
  check,
  enableOption,
  inNamespace,
  loadLibc,
  openSocket,
  setReceiveBytes,
  type Libc,
} from '@skein/netlink';
import { datagramSocket } from './datagram-socket';
import type { Via } from './forwarder';

export interface BoundSockets {
  readonly datagrams: readonly Socket[];
  readonly streams: readonly Server[];
}

export interface BindRequest {
  /** Path of the namespace's file. */
  readonly netns: string;
  readonly addresses: readonly string[];
  readonly port: number;
  /** Whether to serve TCP in addition to UDP. Default true. */
  readonly hasStreams?: boolean;
  /**
   * Lets the next process bind the same ports before this one closes them; the socket that was bound last gets the datagrams. The
   * addresses need not exist yet.
   */
  readonly isShared?: boolean;
  /** Of datagram sockets. Without the privilege to exceed it, the system's limit counts. */
  readonly receiveBytes?: number;
}

// From the Linux headers. Equal on all processors that Node has builds for.
const AF_UNIX = 1;
const SOCK_STREAM = 1;
const SOCK_DGRAM = 2;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const SO_REUSEPORT = 15;
const SO_PEERCRED = 17;
const SO_BINDTODEVICE = 25;
const SO_MARK = 36;
const SOL_IP = 0;
const IP_FREEBIND = 15;

const backlog = 511;

/** Rejects if the namespace or an address does not exist, or the port is in use. All sockets are closed then. */
export async function bindSockets(request: BindRequest): Promise<BoundSockets> {
  return bindSocketsWith(await loadLibc(), request);
}

export function bindSocketsWith(libc: Libc, request: BindRequest): BoundSockets {
  const { netns, addresses, port, hasStreams = true, isShared = false, receiveBytes } = request;
  const datagrams: number[] = [];
  const streams: number[] = [];
  try {
    inNamespace(libc, netns, () => {
      for (const text of addresses) {
        datagrams.push(boundSocket(libc, SOCK_DGRAM, text, port, isShared));
        if (hasStreams) streams.push(boundSocket(libc, SOCK_STREAM, text, port, isShared));
      }
    });
  } catch (thrown) {
    for (const descriptor of [...datagrams, ...streams]) closeSync(descriptor);
    throw thrown;
  }
  if (receiveBytes !== undefined)
    for (const fd of datagrams) setReceiveBytes(libc, fd, receiveBytes);
  return {
    datagrams: datagrams.map((fd, at) => datagramSocket(addresses[at] ?? '').bind({ fd })),
    streams: streams.map((fd) => createServer().listen({ fd })),
  };
}

export function closeSockets({ datagrams, streams }: BoundSockets): void {
  // A socket that has failed may be closed already.
  for (const socket of [...datagrams, ...streams]) tryOr(() => socket.close(), undefined);
}

/** An IPv4 socket of the thread's namespace. A stream is connected, or connecting; Node connects a datagram socket itself. */
export function clientSocket(
  libc: Libc,
  via: Via,
  source: string,
  to: { readonly address: string; readonly port: number; readonly mark?: number | undefined },
): number {
  const family = source.includes(':') ? AF.INET6 : AF.INET;
  const socket = openSocket(libc, family, via === 'stream' ? SOCK_STREAM : SOCK_DGRAM);
  try {
    const from = socketAddress(family, source, 0);
    const peer = socketAddress(family, to.address, to.port);
    check(libc, `bind ${source}`, libc.bind(socket, from, from.length));
    if (to.mark !== undefined) {
      const mark = Buffer.from(Uint32Array.of(to.mark).buffer);
      check(libc, 'mark', libc.setsockopt(socket, SOL_SOCKET, SO_MARK, mark, mark.length));
    }
    if (via === 'datagram') return socket;
    const result = libc.connect(socket, peer, peer.length);
    if (libc.errno() !== constants.errno.EINPROGRESS) check(libc, 'connect', result);
    return socket;
  } catch (thrown) {
    closeSync(socket);
    throw thrown;
  }
}

/** Sends an empty IPv4 datagram to each address by this device of the thread's namespace, whatever the routes say. Some may be lost. */
export function sendByDevice(
  libc: Libc,
  { device, source }: { readonly device: string; readonly source: string },
  addresses: readonly string[],
  port: number,
): void {
  const socket = boundSocket(libc, SOCK_DGRAM, source, 0, false);
  try {
    const name = Buffer.from(device);
    check(libc, device, libc.setsockopt(socket, SOL_SOCKET, SO_BINDTODEVICE, name, name.length));
    for (const each of addresses) {
      const to = socketAddress(AF.INET, each, port);
      libc.sendto(socket, name, 0, 0, to, to.length);
    }
  } finally {
    closeSync(socket);
  }
}

/** The id of the process that listens on a Unix socket. Null if none does. */
export function peerProcess(libc: Libc, path: string): number | null {
  const socket = openSocket(libc, AF_UNIX, SOCK_STREAM);
  try {
    const place = Buffer.concat([Buffer.from(Uint16Array.of(AF_UNIX).buffer), Buffer.from(path)]);
    if (libc.connect(socket, place, place.length) !== 0) return null;
    const credentials = new Int32Array(3);
    const size = Buffer.from(Uint32Array.of(credentials.byteLength).buffer);
    libc.getsockopt(socket, SOL_SOCKET, SO_PEERCRED, Buffer.from(credentials.buffer), size);
    const [pid = 0] = credentials;
    return pid > 0 ? pid : null;
  } finally {
    closeSync(socket);
  }
}

function boundSocket(
  libc: Libc,
  kind: number,
  text: string,
  port: number,
  isShared: boolean,
): number {
  const family = text.includes(':') ? AF.INET6 : AF.INET;
  const socket = openSocket(libc, family, kind);
  try {
    const place = socketAddress(family, text, port);
    // Like Node, because connections of an earlier process may still be closing.
    if (kind === SOCK_STREAM || isShared) enableOption(libc, socket, SOL_SOCKET, SO_REUSEADDR);
    if (kind === SOCK_STREAM && isShared) enableOption(libc, socket, SOL_SOCKET, SO_REUSEPORT);
    if (isShared) enableOption(libc, socket, SOL_IP, IP_FREEBIND);
    check(libc, `bind ${text}`, libc.bind(socket, place, place.length));
    if (kind === SOCK_STREAM) check(libc, `listen ${text}`, libc.listen(socket, backlog));
    return socket;
  } catch (thrown) {
    closeSync(socket);
    throw thrown;
  }
}

/** `sockaddr_in` or `sockaddr_in6`: port and address in network byte order, the family in host byte order. */
export function socketAddress(family: number, text: string, port: number): Buffer {
  const isVersion6 = family === AF.INET6;
  const bytes = Buffer.alloc(isVersion6 ? 28 : 16);
  bytes.set(new Uint8Array(new Uint16Array([family]).buffer));
  bytes.writeUInt16BE(port, 2);
  bytes.set(addressBytes(address(text)), isVersion6 ? 8 : 4);
  return bytes;
}
