// The two ends of a traced TCP connection: the client's socket, and the servers at its target. The
// numbers are from linux/tcp.h and socket.h.

import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { familyOf, numberAt, SOCK, struct } from './codec';
import { check, openSocket, type Libc } from './libc';
import type { OpenNamespace } from './open-namespace';
import { socketsOf, TCP } from './socket-messages';

const SOL = { SOCKET: 1, TCP: 6 };
const SO_LINGER = 13;
const TCP_OPTION = { INFO: 11, REPAIR: 19, REPAIR_QUEUE: 20, QUEUE_SEQ: 21 };
const TCP_SEND_QUEUE = 2;
/** The offsets of `tcpi_segs_out` and `tcpi_segs_in` in `tcp_info`. */
const segments = { sent: 136, received: 140 };

export interface TracedSocket {
  readonly socket: Socket;
  /** Sends a segment without data, which the server's kernel answers. Its program sees nothing. */
  probe(): void;
  /** The segments that it has sent, less those that it has received. */
  unansweredSegments(): number;
}

/**
 * Returns a socket for this address whose connection will begin with this sequence number. It is
 * reset if it is destroyed before both sides have closed it, so that it does not linger.
 */
export function tracedSocket(
  libc: Libc,
  namespace: OpenNamespace,
  address: string,
  sequence: number,
): TracedSocket {
  const fd = namespace.inside(() => openSocket(libc, familyOf(address), SOCK.STREAM));
  const set = (level: number, option: number, ...numbers: number[]): void => {
    const value = struct(...numbers.map((number) => [4, number] as const));
    check(libc, 'setsockopt', libc.setsockopt(fd, level, option, value, value.length));
  };
  // The kernel sends a window probe when the repair of a connected socket ends.
  const probe = (): void => [1, 0].forEach((isOn) => set(SOL.TCP, TCP_OPTION.REPAIR, isOn));
  const unansweredSegments = (): number => {
    const info = Buffer.alloc(segments.received + 4);
    const size = struct([4, info.length]);
    check(libc, 'getsockopt', libc.getsockopt(fd, SOL.TCP, TCP_OPTION.INFO, info, size));
    return numberAt(info, segments.sent, 4) - numberAt(info, segments.received, 4);
  };
  try {
    set(SOL.TCP, TCP_OPTION.REPAIR, 1);
    set(SOL.TCP, TCP_OPTION.REPAIR_QUEUE, TCP_SEND_QUEUE);
    set(SOL.TCP, TCP_OPTION.QUEUE_SEQ, sequence);
    set(SOL.TCP, TCP_OPTION.REPAIR, 0);
    set(SOL.SOCKET, SO_LINGER, 1, 0);
    return { socket: new Socket({ fd }), probe, unansweredSegments };
  } catch (thrown) {
    closeSync(fd);
    throw thrown;
  }
}

/** Returns the addresses at which a server listens on this TCP port. */
export async function listenersOf(namespace: OpenNamespace, port: number): Promise<string[]> {
  const addresses = (await socketsOf(namespace, 'tcp', [TCP.LISTEN]))
    .filter(({ local }) => local.port === port)
    .flatMap(({ local, isDual }) => (isDual ? ['0.0.0.0', '::'] : local.address));
  return [...new Set(addresses)];
}
