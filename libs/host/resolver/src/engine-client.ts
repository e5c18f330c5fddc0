// Asks Docker's resolver in one container. Datagrams share a socket, since opening one in another
// namespace costs more than Docker needs for its answer. A fixed port is safe here: only that
// container could forge an answer, and no rule trusts what Docker says.

import type { Socket } from 'node:dgram';
import { datagramSocket } from './datagram-socket';
import { Forwarder, isAnswerTo, resendAfterMs, withId, type Via } from './forwarder';
import { engineResolver } from './query-redirect';
import { resolverPort } from './resolver';
import type { Upstream } from './responder';

/** Docker's resolver waits 4 s for each of up to three servers. */
const timeoutMs = 12_500;
/** The socket closes when it has had no query for this long, so an idle container costs nothing. */
const sweepMs = 500;

interface Pending {
  /** The whole query except its id. Identical queries share one answer. */
  readonly key: string;
  readonly query: Buffer;
  readonly answer: PromiseWithResolvers<Buffer | null>;
  readonly endsAtMs: number;
  sentAtMs: number;
}

export class EngineClient implements Upstream {
  readonly #streams: Forwarder;
  /** By the id under which each was sent. */
  readonly #pending = new Map<number, Pending>();
  readonly #byQuestion = new Map<string, Pending>();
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
    const key = question.toString('latin1', 2);
    const known = this.#byQuestion.get(key);
    const pending = known ?? this.#add(key, question);
    const nowMs = performance.now();
    if (known === undefined || nowMs - pending.sentAtMs >= resendAfterMs) {
      pending.sentAtMs = nowMs;
      this.#send(pending.query);
    }
    const answer = await pending.answer.promise;
    return answer && withId(answer, question.readUInt16BE(0));
  }

  /** The open queries get no answer. The next one opens a new socket. */
  close(): void {
    clearInterval(this.#sweeps);
    this.#socket?.close();
    this.#socket = undefined;
    for (const pending of this.#pending.values()) this.#end(pending, null);
  }

  #add(key: string, question: Buffer): Pending {
    // A client has far fewer open queries than there are ids (`resolver.ts`).
    do this.#lastId = (this.#lastId + 1) % 0x1_0000;
    while (this.#pending.has(this.#lastId));
    const query = withId(question, this.#lastId);
    const answer = Promise.withResolvers<Buffer | null>();
    const pending = { key, query, answer, endsAtMs: performance.now() + timeoutMs, sentAtMs: 0 };
    this.#pending.set(this.#lastId, pending);
    this.#byQuestion.set(key, pending);
    return pending;
  }

  #send(query: Buffer): void {
    try {
      (this.#socket ??= this.#connect()).send(query);
    } catch {
      this.close();
    }
  }

  #end(pending: Pending, answer: Buffer | null): void {
    this.#pending.delete(pending.query.readUInt16BE(0));
    this.#byQuestion.delete(pending.key);
    pending.answer.resolve(answer);
  }

  #connect(): Socket {
    const socket = datagramSocket(engineResolver).bind({ fd: this.open('datagram') });
    // After a restart, Docker listens at another port, to which only a new socket is led.
    socket.on('error', () => this.close());
    socket.on('message', (answer) => {
      const id = answer.length >= 2 ? answer.readUInt16BE(0) : -1;
      const pending = this.#pending.get(id);
      if (pending !== undefined && isAnswerTo(pending.query, answer)) this.#end(pending, answer);
    });
    socket.connect(this.port, engineResolver);
    this.#sweeps = setInterval(() => this.#sweep(), sweepMs);
    return socket;
  }

  #sweep(): void {
    const nowMs = performance.now();
    for (const pending of this.#pending.values()) {
      if (pending.endsAtMs > nowMs) break;
      this.#end(pending, null);
    }
    if (this.#pending.size === 0 && this.#sweptId === this.#lastId) this.close();
    this.#sweptId = this.#lastId;
  }
}
