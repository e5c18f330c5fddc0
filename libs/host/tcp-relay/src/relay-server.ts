// The gateway's end. It joins each WebSocket to one of four ports of its own machine, and leaves
// the relaying of packets to the manager's kernel.

import { randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, isIP } from 'node:net';
import type { Duplex } from 'node:stream';
import { loopback, loopbackSocket, PacketStream } from './packet-stream';
import { admitted, joinStreams, nextMessage, proofOf, relayPath } from './protocol';
import { socketOptions, targets, type Target } from './protocol';

/** The manager as it is now. */
export interface RelayPlace {
  /** Where NATS and the gateway listen. */
  readonly address: string;
  /** `tunnel` is the port of slot 0. */
  readonly ports: Readonly<Record<'gateway' | 'nats' | 'tunnel', number>>;
  readonly gossipKeys: readonly string[];
}

const admitWithinMs = 10_000;
/** A host pings far more often. One whose address has changed closes nothing. */
const silenceLimitMs = 30_000;

export class RelayServer {
  readonly #sockets = new Set<Duplex>();

  constructor(private readonly place: () => RelayPlace) {}

  /** For the event `upgrade` of an HTTP server. Never rejects. */
  async accept(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket)).on('error', () => socket.destroy());
    const target = targets.find((name) => request.url === relayPath + name);
    if (target === undefined)
      return void socket.end('HTTP/1.1 404 Not Found\r\n\r\n', () => socket.destroy());
    const seenAddress = seenAddressOf(request);
    // Most clusters never need it.
    const { createWebSocketStream, WebSocketServer } = await import('ws');
    const server = new WebSocketServer({ ...socketOptions, noServer: true, clientTracking: false });
    server.handleUpgrade(request, socket, head, (webSocket) => {
      request.socket.setTimeout(silenceLimitMs, () => socket.destroy());
      const stream = createWebSocketStream(webSocket, { readableObjectMode: true });
      stream.on('error', () => socket.destroy());
      this.#serve(stream, target, seenAddress).catch(() => socket.destroy());
    });
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async #serve(stream: Duplex, target: Target, seenAddress: string): Promise<void> {
    const signal = AbortSignal.timeout(admitWithinMs);
    const challenge = randomBytes(16).toString('hex');
    stream.write(JSON.stringify({ challenge, seenAddress }));
    const proof = await nextMessage(stream, signal);
    const { address, ports, gossipKeys } = this.place();
    const isMember = gossipKeys
      .map((key) => proofOf(key, challenge))
      .some((wanted) => wanted.length === proof.length && timingSafeEqual(wanted, proof));
    // The gateway asks for a token itself, and is where a new host gets the key.
    if (!isMember && target !== 'gateway') throw new Error('not a member');
    if (target === 'tunnel-0') return servePackets(stream, ports.tunnel);
    if (target === 'tunnel-1') return servePackets(stream, ports.tunnel + 1);
    const local = connect({ host: address, port: ports[target], noDelay: true });
    await once(local, 'connect');
    if (stream.destroyed) return void local.destroy();
    stream.write(admitted);
    joinStreams(stream, local);
  }
}

/** Each host gets a socket of its own, which WireGuard takes for that host's endpoint. */
async function servePackets(stream: Duplex, port: number): Promise<void> {
  const socket = await loopbackSocket();
  await new Promise((resolve) => socket.connect(port, loopback, () => resolve(undefined)));
  if (stream.destroyed) return void socket.close();
  stream.write(admitted);
  let isOpen = true;
  const packets = new PacketStream(stream, (packet) => isOpen && socket.send(packet));
  socket.on('message', (packet) => packets.send(packet));
  stream.on('close', () => {
    isOpen = false;
    socket.close();
  });
}

/** Only the caller gets this answer, so a forged header misleads nobody else. */
function seenAddressOf({ headers, socket }: IncomingMessage): string {
  const forwarded = String(headers['x-forwarded-for']).split(',').at(-1)?.trim() ?? '';
  return isIP(forwarded) === 0 ? (socket.remoteAddress ?? '') : forwarded;
}
