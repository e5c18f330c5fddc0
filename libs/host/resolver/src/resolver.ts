// The sockets of one resolver, in one network namespace. If one of them fails, all are closed; the owner then opens another resolver.
// `respond` provides the answers.

import type { Socket } from 'node:dgram';
import type { Server, Socket as Stream } from 'node:net';
import type { Logger } from '@skein/messaging';
import type { Libc } from '@skein/netlink';
import { bindSocketsWith, closeSockets, type BindRequest, type BoundSockets } from './bind-sockets';
import { withLength, type Via } from './forwarder';

export type Respond = (message: Buffer, via: Via, from: string) => Promise<Buffer | null>;

export interface ResolverOptions {
  readonly libc: Libc;
  readonly failed: Logger['failed'];
}

export const resolverPort = 53;
const streamIdleMs = 10_000;
const maxStreams = 64;
/** A client with more unread answers is disconnected. */
const maxUnreadBytes = 262_144;
/** Concurrent queries of one client, so that it cannot use up those of others. Docker's own resolver forwards 1,024. */
const maxOfClient = 2_048;
/** Holds a burst of that many queries, for each of which the kernel counts about 1 KiB. It uses the memory only while they wait. */
const receiveBytes = maxOfClient * 1_024;

export class Resolver {
  #sockets: BoundSockets;
  readonly #streams = new Set<Stream>();
  /** The number of unanswered queries, by the address of their client. */
  readonly #busy = new Map<string, number>();
  #isClosed = false;

  /** Throws if the sockets cannot be opened. */
  constructor(
    private readonly options: ResolverOptions,
    place: BindRequest,
    private readonly respond: Respond,
  ) {
    this.#sockets = bindSocketsWith(options.libc, { ...place, isShared: true, receiveBytes });
    for (const socket of this.#sockets.datagrams) this.#serveDatagrams(socket);
    for (const server of this.#sockets.streams) this.#serveStreams(server);
  }

  get isOpen(): boolean {
    return !this.#isClosed;
  }

  /** Existing connections are still served. */
  stopAccepting(): void {
    closeSockets({ ...this.#sockets, datagrams: [] });
    this.#sockets = { ...this.#sockets, streams: [] };
  }

  /** Closes all sockets. An open one would keep a deleted namespace alive. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    closeSockets(this.#sockets);
    for (const stream of this.#streams) stream.destroy();
  }

  /** Null if the message gets no answer, or if its client has too many queries. */
  async #answer(message: Buffer, via: Via, from: string): Promise<Buffer | null> {
    const busy = this.#busy.get(from) ?? 0;
    if (this.#isClosed || busy >= maxOfClient) return null;
    this.#busy.set(from, busy + 1);
    try {
      const answer = await this.respond(message, via, from);
      return this.#isClosed ? null : answer;
    } catch (thrown) {
      const fault = thrown instanceof Error ? thrown.stack : String(thrown);
      this.options.failed('answer a DNS query', { fault });
      return null;
    } finally {
      const left = (this.#busy.get(from) ?? 1) - 1;
      if (left === 0) this.#busy.delete(from);
      else this.#busy.set(from, left);
    }
  }

  #serveDatagrams(socket: Socket): void {
    socket.on('error', () => this.close());
    socket.on('message', (message, { port, address }) => {
      // Sending an answer to port 0 would throw.
      if (port === 0) return;
      void this.#answer(message, 'datagram', address).then((answer) => {
        if (answer !== null) socket.send(answer, port, address, () => undefined);
      });
    });
  }

  #serveStreams(server: Server): void {
    server.maxConnections = maxStreams;
    server.on('error', () => this.close());
    server.on('connection', (stream) => {
      this.#streams.add(stream);
      stream.on('close', () => this.#streams.delete(stream));
      stream.on('error', () => stream.destroy());
      stream.setTimeout(streamIdleMs, () => stream.destroy());
      let held: Buffer = Buffer.alloc(0);
      stream.on('data', (chunk: Buffer) => {
        held = this.#answerStream(stream, Buffer.concat([held, chunk]));
      });
    });
  }

  /** Answers the complete messages, and returns the bytes of the incomplete one. */
  #answerStream(stream: Stream, held: Buffer): Buffer {
    let rest = held;
    while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE(0)) {
      const end = 2 + rest.readUInt16BE(0);
      void this.#answer(rest.subarray(2, end), 'stream', stream.remoteAddress ?? '').then(
        (answer) => {
          if (answer === null || stream.writableLength > maxUnreadBytes) stream.destroy();
          else if (!stream.destroyed) stream.write(withLength(answer));
        },
      );
      rest = rest.subarray(end);
    }
    return rest;
  }
}
