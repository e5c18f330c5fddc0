// Forwards DNS queries to name servers. Identical queries
// share one answer and one time limit, which also ends a query that comes back in a loop.

import { randomInt } from 'node:crypto';
import { connect, Socket } from 'node:net';
import { datagramSocket } from './datagram-socket';

export interface ForwarderOptions {
  /** In the order in which they are asked. */
  readonly servers: () => readonly string[];
  readonly maxPending?: number;
  /** Default 53. */
  readonly port?: number;
  /** For the whole query. */
  readonly timeoutMs?: number;
  /**
   * Returns the descriptor of a socket for the server, or throws. Default: one of this namespace.
   */
  readonly open?: (via: Via, server: string) => number | undefined;
  /** Closes the sending half of a stream, so that a server without an answer closes it too. */
  readonly endsStreams?: boolean;
}

export type Via = 'datagram' | 'stream';

/** Different pending queries, each with a socket. That is what four clients may ask at once (`resolver.ts`). Further ones get SERVFAIL. */
const defaultMaxPending = 8_192;
/** Docker waits 4 s for a server, and the C library gives up after 5 s. */
const defaultTimeoutMs = 4_500;
/** The next server is asked after this part of the time. An earlier one may still answer. */
const nextServerFraction = 0.4;
/** An identical query after this time may be a client's retry. Clients wait 250 ms or more. */
export const resendAfterMs = 100;

interface PendingQuery {
  readonly answer: Promise<Buffer | null>;
  /** Each sends the datagram to one of the servers again. */
  readonly senders: (() => void)[];
  sentAtMs: number;
}

export class Forwarder {
  /** By the whole query except its id. */
  readonly #pending = new Map<string, PendingQuery>();

  constructor(private readonly options: ForwarderOptions) {}

  /** Returns the answer with the query's own id, or null if none comes in time. Never rejects. */
  async ask(question: Buffer, via: Via): Promise<Buffer | null> {
    const key = `${via} ${question.toString('latin1', 2)}`;
    const nowMs = performance.now();
    let known = this.#pending.get(key);
    if (known === undefined) {
      if (this.#pending.size >= (this.options.maxPending ?? defaultMaxPending)) return null;
      const senders: PendingQuery['senders'] = [];
      const asked = this.#askServers(question, via, senders);
      known = { answer: asked.finally(() => this.#pending.delete(key)), senders, sentAtMs: nowMs };
      this.#pending.set(key, known);
    } else if (nowMs - known.sentAtMs >= resendAfterMs) {
      known.sentAtMs = nowMs;
      for (const send of known.senders) send();
    }
    const answer = await known.answer;
    return answer === null ? null : withId(answer, question.readUInt16BE(0));
  }

  /** Resolves with the first answer that is no failure, or else with the first failure. */
  #askServers(question: Buffer, via: Via, senders: Place['senders']): Promise<Buffer | null> {
    const { timeoutMs = defaultTimeoutMs, port = 53, servers } = this.options;
    const ask = via === 'datagram' ? askByDatagram : askByStream;
    const left = [...servers()];
    const closers: (() => void)[] = [];
    let isEnded = false;
    let [asking, failure]: [number, Buffer | null] = [0, null];
    let next: NodeJS.Timeout | undefined;
    return new Promise((resolve) => {
      const end = (answer: Buffer | null): void => {
        for (const timer of [limit, next]) clearTimeout(timer);
        isEnded = true;
        for (const close of closers) close();
        resolve(answer);
      };
      const askNext = async (): Promise<void> => {
        clearTimeout(next);
        const server = left.shift();
        if (server === undefined) return asking === 0 ? end(failure) : undefined;
        next = setTimeout(() => void askNext(), timeoutMs * nextServerFraction);
        asking += 1;
        const place = { ...this.options, port, server, closers, senders };
        const answer = await ask(withId(question, randomInt(0x10000)), place).catch(() => null);
        asking -= 1;
        if (isEnded) return;
        if (answer !== null && !isFailure(answer)) return end(answer);
        failure ??= answer;
        await askNext();
      };
      const limit = setTimeout(() => end(failure), timeoutMs);
      void askNext();
    });
  }
}

interface Place extends Pick<ForwarderOptions, 'open' | 'endsStreams'> {
  readonly server: string;
  readonly port: number;
  /** Takes a function that ends the wait. An `AbortSignal` would build an exception for each query. */
  readonly closers: (() => void)[];
  readonly senders: PendingQuery['senders'];
}

function askByDatagram(question: Buffer, place: Place): Promise<Buffer | null> {
  const { server, port, closers, senders, open } = place;
  return new Promise((resolve) => {
    const fd = open?.('datagram', server);
    const socket = datagramSocket(server);
    if (fd !== undefined) socket.bind({ fd });
    const end = (answer: Buffer | null): void => {
      if (isEnded) return;
      isEnded = true;
      socket.close();
      resolve(answer);
    };
    let isEnded = false;
    closers.push(() => end(null));
    socket.on('error', () => end(null));
    const send = () => isEnded || socket.send(question, (error) => error !== null && end(null));
    socket.on('connect', () => {
      senders.push(send);
      send();
    });
    // On a connected socket, the kernel accepts datagrams only from this server, and reports if nothing listens there. `connect` gets no
    // callback, because Node would call it on failure too, instead of emitting 'error'.
    socket.connect(port, server);
    socket.on('message', (answer) => {
      if (isAnswerTo(question, answer)) end(answer);
    });
  });
}

function askByStream(question: Buffer, place: Place): Promise<Buffer | null> {
  const { server, port, closers, open, endsStreams } = place;
  return new Promise((resolve) => {
    const fd = open?.('stream', server);
    const stream = fd === undefined ? connect({ host: server, port }) : new Socket({ fd });
    let held: Buffer = Buffer.alloc(0);
    const end = (answer: Buffer | null): void => {
      stream.destroy();
      resolve(answer);
    };
    closers.push(() => end(null));
    stream.on('error', () => end(null));
    stream.on('close', () => end(null));
    stream.write(withLength(question));
    if (endsStreams === true) stream.end();
    stream.on('data', (chunk: Buffer) => {
      held = Buffer.concat([held, chunk]);
      if (held.length < 2 || held.length < 2 + held.readUInt16BE(0)) return;
      const answer = held.subarray(2, 2 + held.readUInt16BE(0));
      end(isAnswerTo(question, answer) ? Buffer.from(answer) : null);
    });
  });
}

/** Messages are preceded by their length in two bytes (RFC 1035 §4.2.2). */
export function withLength(message: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(message.length);
  return Buffer.concat([length, message]);
}

export function withId(message: Buffer, id: number): Buffer {
  const copy = Buffer.from(message);
  copy.writeUInt16BE(id, 0);
  return copy;
}

const headerBytes = 12;

/** Whether it is a response with the same id and the same question, ignoring case, which some servers change. */
export function isAnswerTo(question: Buffer, answer: Buffer): boolean {
  if (answer.length < headerBytes) return false;
  if (answer.readUInt16BE(0) !== question.readUInt16BE(0)) return false;
  if ((answer.readUInt16BE(2) & 0x8000) === 0) return false;
  if (answer.readUInt16BE(4) === 0) return isFailure(answer);
  const end = endOfQuestion(question);
  const [asked, given] = [question, answer].map((message) =>
    message.toString('latin1', headerBytes, end).toLowerCase(),
  );
  return asked === given;
}

/** For a message that was parsed before, so it has one complete question without compression pointers. */
function endOfQuestion(message: Buffer): number {
  let at = headerBytes;
  for (let length = message[at] ?? 0; length !== 0; length = message[at] ?? 0) at += length + 1;
  return at + 5;
}

/** SERVFAIL or REFUSED: another server may have an answer. */
export function isFailure(answer: Buffer): boolean {
  const code = answer.readUInt16BE(2) & 0x000f;
  return code === 2 || code === 5;
}

/** Whether the answer has no error code, not even the one for an unknown name. */
export function isSuccess(answer: Buffer): boolean {
  return (answer.readUInt16BE(2) & 0x000f) === 0;
}
