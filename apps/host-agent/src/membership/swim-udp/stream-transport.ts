// The TCP connections of a member, used for push-pull and fallback pings. Each carries one frame and at most one
// reply. Their number, size and duration are limited. A connection that fails counts as a lost
// frame.

import { once } from 'node:events';
import { createServer, connect, type Server, type Socket } from 'node:net';
import { limitConnections } from '@skein/machine';
import { formatAddress, type SocketAddress } from './socket-address';
import { FrameCollector, withLength } from './stream-frames';

/** Connections open at the same time. */
const maxStreams = 128;
const streamTimeoutMs = 5_000;

/** Handles a peer's frame and returns the reply, or null if there is none. */
type Receive = (frame: Uint8Array, from: string) => Uint8Array | null;

export class StreamTransport {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(private readonly receive: Receive) {
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.serve(socket));
    limitConnections(this.#server, maxStreams);
  }

  /** Resolves with the port. 0 lets the system choose one. */
  async listen({ host, port }: SocketAddress): Promise<number> {
    await once(this.#server.listen({ host, port }), 'listening');
    this.#server.on('error', () => undefined);
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('not a TCP server');
    return bound.port;
  }

  /** Opens a connection, sends the frame and passes on the reply if it arrives in time. */
  send(to: SocketAddress, frame: Uint8Array, open: () => Socket | undefined): void {
    if (this.#sockets.size >= maxStreams) return;
    const socket = open() ?? connect({ host: to.host, port: to.port, allowHalfOpen: true });
    this.#own(socket);
    this.#collect(socket, (answer) => {
      this.receive(answer, formatAddress(to));
      socket.destroy();
    });
    socket.on('end', () => socket.destroy());
    socket.end(withLength(frame));
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    if (!this.#server.listening) return;
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  /** Also for a connection that another server has accepted. */
  serve(socket: Socket): void {
    const { remoteAddress: host = '', remotePort: port = 0 } = socket;
    this.#own(socket);
    let isServed = false;
    this.#collect(socket, (frame) => {
      isServed = true;
      const answer = this.receive(frame, formatAddress({ host, port }));
      if (answer === null) socket.end();
      else socket.end(withLength(answer));
    });
    socket.on('end', () => {
      if (!isServed) socket.destroy();
    });
  }

  #own(socket: Socket): void {
    this.#sockets.add(socket);
    const deadline = setTimeout(() => socket.destroy(), streamTimeoutMs);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      clearTimeout(deadline);
      this.#sockets.delete(socket);
    });
  }

  #collect(socket: Socket, done: (frame: Uint8Array) => void): void {
    const collector = new FrameCollector();
    let isDone = false;
    socket.on('data', (chunk: Buffer) => {
      if (isDone) return;
      const frame = collector.add(chunk);
      if (frame === null) return;
      isDone = true;
      if (frame === 'tooLarge') socket.destroy();
      else done(frame);
    });
  }
}
