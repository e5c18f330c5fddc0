// Makes the clients of deleted TCP connections send a packet, so that they get a reset instead of waiting for an answer.
//
// A client accepts a reset only with the exact sequence number, which connection tracking does not tell. But it acknowledges any stray
// SYN-ACK (RFC 5961 §4.2), and whoever gets that acknowledgement answers with a valid reset. A SYN-ACK also passes the connection tracking of
// other hops, and starts no new entry.

import { setTimeout as delay } from 'node:timers/promises';
import { address, addressBytes, checksum } from '@skein/ip';
import { AF, familyOf, SOCK, struct } from './codec';
import type { Connection } from './connection-messages';
import { openSocket, type Libc } from './libc';
import type { OpenNamespace } from './open-namespace';
import { pause } from './pause';

const IPPROTO = { TCP: 6, RAW: 255 };
const tcpBytes = 20;
const synAck = 0x12;
const hopLimit = 64;

export type Waking = Pick<Connection, 'client' | 'destination'>;

/** A socket answers only one waking in half a second (`tcp_invalid_ratelimit`). */
const deafMs = 550;
const deafnessByNamespace = new Map<string, Promise<unknown>>();

/** Call when sockets are woken that stay open. `waking` resolves with whether it has woken any. */
export function noteWaking(netns: string, waking: Promise<boolean>): void {
  const lasting = waking
    .then((hasWoken) => delay(hasWoken ? deafMs : 0))
    .catch(() => undefined)
    .finally(() => deafness(netns) === lasting && deafnessByNamespace.delete(netns));
  deafnessByNamespace.set(netns, lasting);
}

/** Resolves when a network's sockets can be woken again. Undefined if they can be woken now. */
export function deafness(netns: string): Promise<unknown> | undefined {
  return deafnessByNamespace.get(netns);
}

/** A client that can't be reached is left out: it gets its reset when it sends again. */
export async function wakeClients(
  libc: Libc,
  namespace: OpenNamespace,
  connections: Iterable<Waking>,
): Promise<void> {
  const sockets = new Map<number, number>();
  const open = (family: number): number =>
    namespace.inside(() => openSocket(libc, family, SOCK.RAW, IPPROTO.RAW));
  try {
    for (const connection of connections) {
      const { address: client } = connection.client;
      const family = familyOf(client);
      const socket = sockets.getOrInsertComputed(family, open);
      const [packet, to] = [packetFor(connection), socketAddress(client)];
      libc.sendto(socket, packet, packet.length, 0, to, to.length);
      await pause();
    }
  } finally {
    for (const socket of sockets.values()) libc.close(socket);
  }
}

const bytesOf = (text: string): Uint8Array => addressBytes(address(text));

/** `sockaddr_in` or `sockaddr_in6`, without a port. */
function socketAddress(text: string): Buffer {
  const family = familyOf(text);
  const before = Buffer.alloc(family === AF.INET ? 2 : 6);
  return Buffer.concat([struct([2, family]), before, bytesOf(text), Buffer.alloc(8)]);
}

function packetFor({ client, destination }: Waking): Buffer {
  const addresses = Buffer.concat([bytesOf(destination.address), bytesOf(client.address)]);
  const tcp = Buffer.alloc(tcpBytes);
  tcp.writeUInt16BE(destination.port, 0);
  tcp.writeUInt16BE(client.port, 2);
  tcp.set([(tcpBytes / 4) << 4, synAck], 12);
  const pseudoHeader = [addresses, Buffer.of(0, IPPROTO.TCP, 0, tcpBytes)];
  tcp.writeUInt16BE(checksum(Buffer.concat([...pseudoHeader, tcp])), 16);
  // The kernel fills in the length, id and checksum of an IPv4 header.
  const header =
    familyOf(client.address) === AF.INET
      ? Buffer.of(0x45, 0, 0, 0, 0, 0, 0, 0, hopLimit, IPPROTO.TCP, 0, 0)
      : Buffer.of(0x60, 0, 0, 0, 0, tcpBytes, IPPROTO.TCP, hopLimit);
  return Buffer.concat([header, addresses, tcp]);
}
