// UDP sockets that are given only addresses. By default, Node treats each address as a name to look
// up, which delays each datagram by an iteration of its event loop.

import { createSocket, type Socket } from 'node:dgram';

/** Returns a socket of the family of `address`. */
export function datagramSocket(address: string): Socket {
  const family = address.includes(':') ? 6 : 4;
  return createSocket({
    type: `udp${family}`,
    lookup: (given, _options, found) => found(null, given, family),
  });
}
