// Opens sockets in another network namespace. The kernel creates a socket in the namespace of the calling thread, so this thread enters
// the other namespace, binds the sockets, and returns before any other code runs.

import { createSocket, type Socket } from 'node:dgram';
import { closeSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { address, addressBytes } from '@skein/ip';
import { check, enableOption, inNamespace, loadLibc, openSocket, type Libc } from '../libc';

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
}

// From the Linux headers. Equal on all processors that Node has builds for.
const AF_INET = 2;
const AF_INET6 = 10;
const SOCK_STREAM = 1;
const SOCK_DGRAM = 2;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;

const backlog = 511;

/** Rejects if the namespace or an address does not exist, or the port is in use. All sockets are closed then. */
export async function bindSockets(request: BindRequest): Promise<BoundSockets> {
  const { netns, addresses, port, hasStreams = true } = request;
  const libc = await loadLibc();
  const datagrams: number[] = [];
  const streams: number[] = [];
  try {
    inNamespace(libc, netns, () => {
      for (const text of addresses) {
        datagrams.push(boundSocket(libc, SOCK_DGRAM, text, port));
        if (hasStreams) streams.push(boundSocket(libc, SOCK_STREAM, text, port));
      }
    });
  } catch (thrown) {
    for (const descriptor of [...datagrams, ...streams]) closeSync(descriptor);
    throw thrown;
  }
  return {
    datagrams: datagrams.map((fd, at) => {
      const socket = createSocket(addresses[at]?.includes(':') === true ? 'udp6' : 'udp4');
      return socket.bind({ fd });
    }),
    streams: streams.map((fd) => createServer().listen({ fd })),
  };
}

export function closeSockets({ datagrams, streams }: BoundSockets): void {
  for (const socket of datagrams) quietly(() => socket.close());
  for (const server of streams) quietly(() => server.close());
}

function boundSocket(libc: Libc, kind: number, text: string, port: number): number {
  const family = text.includes(':') ? AF_INET6 : AF_INET;
  const socket = openSocket(libc, family, kind);
  try {
    const place = socketAddress(family, text, port);
    // Like Node, because connections of an earlier agent may still be closing.
    if (kind === SOCK_STREAM) enableOption(libc, socket, SOL_SOCKET, SO_REUSEADDR);
    check(libc, `bind ${text}`, libc.bind(socket, place, place.length));
    if (kind === SOCK_STREAM) check(libc, `listen ${text}`, libc.listen(socket, backlog));
    return socket;
  } catch (thrown) {
    closeSync(socket);
    throw thrown;
  }
}

/** `sockaddr_in` or `sockaddr_in6`: port and address in network byte order, the family in host byte order. */
function socketAddress(family: number, text: string, port: number): Buffer {
  const isVersion6 = family === AF_INET6;
  const bytes = Buffer.alloc(isVersion6 ? 28 : 16);
  bytes.set(new Uint8Array(new Uint16Array([family]).buffer));
  bytes.writeUInt16BE(port, 2);
  bytes.set(addressBytes(address(text)), isVersion6 ? 8 : 4);
  return bytes;
}

/** A socket that failed may be closed already. */
function quietly(close: () => unknown): void {
  try {
    close();
  } catch {
    return;
  }
}
