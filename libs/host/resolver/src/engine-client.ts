// Asks Docker's resolver in one container. Datagrams share a socket, since opening one in another
// namespace costs more than Docker needs for its answer. A fixed port is safe here: only that
// container could forge an answer, and no rule trusts what Docker says.

import type { Socket } from 'node:dgram';
import { datagramSocket } from './datagram-socket';
import { Forwarder, isAnswerTo, withId, type Via } from './forwarder';
import { engineResolver } from './query-redirect';
import { resolverPort } from './resolver';
import type { Upstream } from './responder';

/** Docker's resolver waits 4 s for each of up to three servers. */
const timeoutMs = 12_500;
/** The socket closes when it has had no query for this long, so an idle container costs nothing. */
const sweepMs = 500;

interface Pending {
  readonly query: Buffer;
  readonly endsAtMs: number;
  readonly resolve: (answer: Buffer | null) => void;
}

export class EngineClient implements Upstream {
  readonly #streams: Forwarder;
  /** By the id under which each was sent. */
  readonly #pending = new Map<number, Pending>();
  #socket: Socket | undefined;
  #sweeps: NodeJS.Timeout | undefined;
  #lastId = 0;
  #sweptId = 0;

  /** `open` returns the descriptor of a new socket in the container, or throws. */
  constructor(
    private readonly open: (via: Via) => number,
    private readonly port = resolverPort,
  ) {
    const servers = () => [engineResolver];
    this.#streams = new Forwarder({ servers, port, timeoutMs, endsStreams: true, open });
  }

  async ask(question: Buffer, via: Via): Promise<Buffer | null> {
    if (via === 'stream') return this.#streams.ask(question, via);
    // A client has far fewer open queries than there are ids (`resolver.ts`).
    do this.#lastId = (this.#lastId + 1) % 0x1_0000;
    while (this.#pending.has(this.#lastId));
    const query = withId(question, this.#lastId);
    const { promise, resolve } = Promise.withResolvers<Buffer | null>();
    this.#pending.set(this.#lastId, { query, endsAtMs: performance.now() + timeoutMs, resolve });
    try {
      (this.#socket ??= this.#connect()).send(query);
    } catch {
      this.close();
    }
    const answer = await promise;
    answer?.writeUInt16BE(question.readUInt16BE(0), 0);
    return answer;
  }

  /** The open queries get no answer. The next one opens a new socket. */
  close(): void {
    clearInterval(this.#sweeps);
    this.#socket?.close();
    this.#socket = undefined;
    for (const { resolve } of this.#pending.values()) resolve(null);
    this.#pending.clear();
  }

  #connect(): Socket {
    const socket = datagramSocket(engineResolver).bind({ fd: this.open('datagram') });
    // After a restart, Docker listens at another port, to which only a new socket is led.
    socket.on('error', () => this.close());
    socket.on('message', (answer) => {
      const id = answer.length >= 2 ? answer.readUInt16BE(0) : -1;
      const pending = this.#pending.get(id);
      if (pending === undefined || !isAnswerTo(pending.query, answer)) return;
      this.#pending.delete(id);
      pending.resolve(answer);
    });
    socket.connect(this.port, engineResolver);
    this.#sweeps = setInterval(() => this.#sweep(), sweepMs);
    return socket;
  }

  #sweep(): void {
    const nowMs = performance.now();
    for (const [id, { endsAtMs, resolve }] of this.#pending) {
      if (endsAtMs > nowMs) break;
      this.#pending.delete(id);
      resolve(null);
    }
    if (this.#pending.size === 0 && this.#sweptId === this.#lastId) this.close();
    this.#sweptId = this.#lastId;
  }
}
