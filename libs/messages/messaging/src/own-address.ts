// Tells whether a NATS server runs on this machine.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP } from 'node:net';

/**
 * Whether the kernel would send from the same address. Nothing is sent. The units of services
 * forbid netlink, which lists addresses.
 */
export async function isOwnAddress(host: string): Promise<boolean> {
  if (isIP(host) === 0) return false;
  const socket = createSocket(isIP(host) === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(9, host);
    await once(socket, 'connect');
    return socket.address().address === socket.remoteAddress().address;
  } catch {
    return false;
  } finally {
    socket.close();
  }
}
