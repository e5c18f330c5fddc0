// Datagrams over a stream of messages. Those of one turn of the event loop share a message, and
// each has its length before it.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import type { Duplex } from 'node:stream';

export const loopback = '127.0.0.1';
const lengthBytes = 2;
const fullMessageBytes = 60 * 1_024;
/** Further packets are dropped, as by a router, so that their senders slow down. */
export const maxQueuedBytes = 512 * 1_024;
/** WireGuard sends the packets of 64 KiB at once. The kernel may grant less. */
const receiveBufferBytes = 2 * 1_024 * 1_024;

export class PacketStream {
  #batch: Buffer[] = [];
  #batchBytes = 0;

  constructor(
    private readonly stream: Duplex,
    onPacket: (packet: Buffer) => void,
  ) {
    stream.on('data', (message: Buffer | string) => {
      if (typeof message === 'string') return void stream.destroy();
      for (let at = 0; at + lengthBytes <= message.length;) {
        const start = at + lengthBytes;
        at = start + message.readUInt16BE(at);
        onPacket(message.subarray(start, at));
      }
    });
    stream.on('end', () => stream.destroy());
  }

  send(packet: Buffer): void {
    if (this.stream.writableLength > maxQueuedBytes) return;
    if (this.#batch.push(packet) === 1) setImmediate(() => this.#flush());
    this.#batchBytes += lengthBytes + packet.length;
    if (this.#batchBytes >= fullMessageBytes) this.#flush();
  }

  #flush(): void {
    if (this.#batch.length === 0) return;
    const message = Buffer.allocUnsafe(this.#batchBytes);
    let at = 0;
    for (const packet of this.#batch) {
      at = message.writeUInt16BE(packet.length, at);
      at += packet.copy(message, at);
    }
    this.#batch = [];
    this.#batchBytes = 0;
    if (this.stream.writable) this.stream.write(message);
  }
}

/** Returns a socket on a free port, for packets to and from this host's WireGuard. */
export async function loopbackSocket(): Promise<Socket> {
  const socket = createSocket({
    type: 'udp4',
    recvBufferSize: receiveBufferBytes,
    // Node would look the address up for each packet, in a later turn.
    lookup: (address, _, found) => found(null, address, 4),
  });
  const listening = once(socket, 'listening');
  socket.bind({ address: loopback, port: 0 });
  await listening;
  // WireGuard has no socket while its device is being made.
  return socket.on('error', () => undefined);
}
