// The TCP connections of a member, used for push-pull and fallback pings. Each carries one frame and at most one
// reply. Their number, size and duration are limited.

import { once } from 'node:events';
import { createServer, connect, type Server, type Socket } from 'node:net';
import { formatAddress, type SocketAddress } from './socket-address';
import { FrameCollector, withLength } from './stream-frames';

/** Connections open at the same time. */
const maxStreams = 128;

export interface StreamHandlers {
  /** Handles a peer's frame and returns the reply, or null if there is none. */
  serve(frame: Uint8Array, from: string): Uint8Array | null;
  /** Called with the reply to a frame sent with `send`. */
  answered(frame: Uint8Array, from: string): void;
  failed(what: string, cause: Error): void;
}

export class StreamTransport {
  readonly #handlers: StreamHandlers;
  readonly #timeoutMs: number;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(handlers: StreamHandlers, timeoutMs: number) {
    this.#handlers = handlers;
    this.#timeoutMs = timeoutMs;
    this.#server = createServer({ allowHalfOpen: true }, (socket) => this.serve(socket));
    this.#server.maxConnections = maxStreams;
  }

  /** Resolves with the port. 0 lets the system choose one. */
  async listen({ host, port }: SocketAddress): Promise<number> {
    await once(this.#server.listen({ host, port }), 'listening');
    this.#server.on('error', (cause) => this.#handlers.failed('listen', cause));
    const bound = this.#server.address();
    if (bound === null || typeof bound === 'string') throw new Error('not a TCP server');
    return bound.port;
  }

  /** Opens a connection, sends the frame and passes on the reply if it arrives in time. */
  send(
    to: SocketAddress,
    frame: Uint8Array,
    open: () => Socket | undefined = () => undefined,
  ): void {
    if (this.#sockets.size >= maxStreams) {
      return this.#handlers.failed('connect', new Error('too many open streams'));
    }
    const socket = open() ?? connect({ host: to.host, port: to.port, allowHalfOpen: true });
    this.#own(socket, 'connect');
    this.#collect(socket, (answer) => {
      this.#handlers.answered(answer, formatAddress(to));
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
    this.#own(socket, 'serve');
    let isServed = false;
    this.#collect(socket, (frame) => {
      isServed = true;
      const answer = this.#handlers.serve(frame, formatAddress({ host, port }));
      if (answer === null) socket.end();
      else socket.end(withLength(answer));
    });
    socket.on('end', () => {
      if (!isServed) socket.destroy();
    });
  }

  #own(socket: Socket, what: string): void {
    this.#sockets.add(socket);
    const deadline = setTimeout(
      () => socket.destroy(new Error(`stream took over ${this.#timeoutMs} ms`)),
      this.#timeoutMs,
    );
    socket.on('error', (cause) => this.#handlers.failed(what, cause));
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
      if (frame === 'tooLarge') socket.destroy(new Error('stream frame too large'));
      else done(frame);
    });
  }
}
