// The UDP socket of a member. A packet that can't be sent counts as lost, which the protocol
// expects.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv6 } from 'node:net';
import { succeeds } from '@skein/basics';
import { formatAddress, type SocketAddress } from './socket-address';

/** A large buffer keeps packets that arrive while the process is busy. The system may grant less. */
const receiveBufferBytes = 2 * 1_024 * 1_024;

export class DatagramTransport {
  readonly #socket: Socket;
  #isOpen = false;

  constructor(receive: (packet: Uint8Array, from: string) => void, host: string) {
    this.#socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
    this.#socket.on('message', (packet, remote) => {
      receive(packet, formatAddress({ host: remote.address, port: remote.port }));
    });
  }

  async bind({ host, port }: SocketAddress): Promise<void> {
    await once(this.#socket.bind({ address: host, port, exclusive: true }), 'listening');
    this.#socket.on('error', () => undefined);
    this.#isOpen = true;
    // The system's default size works too.
    succeeds(() => this.#socket.setRecvBufferSize(receiveBufferBytes));
  }

  send(to: SocketAddress, packet: Uint8Array): void {
    if (this.#isOpen) this.#socket.send(packet, to.port, to.host);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await new Promise<void>((resolve) => this.#socket.close(() => resolve()));
  }
}
