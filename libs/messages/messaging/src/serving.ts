// The server side of one subject: parses and validates requests, runs the handler within limits, and sends the reply or error. Other errors
// than SkeinErrors are logged here and returned as `internal`, so that no stack trace leaves the process.

import { tryOr } from '@skein/basics';
import {
  authorSchema,
  isSendersInbox,
  SkeinError,
  speakerOf,
  type Author,
  type Contract,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { Deadline } from './deadline';
import type { EndpointStats } from './endpoint-stats';
import type { Logger } from './logger';
import { PendingRequests } from './lost-requests';
import type { Observed } from './observer';
import type { RequestContext } from './request-context';
import { outcomeOf, traceparentHeader, type Part, type Traced } from './tracing';
import { subscribeRequests, type Subscription } from './subscription';
import type { Message, Transport } from './transport';
import { parseBody } from './validation';
import {
  checkBodySize,
  compressTo,
  decodeBody,
  encodeBody,
  errorReply,
  headerRoomBytes,
  maxBodyBytes,
  alsoForHeader,
  authorHeader,
  forUserHeader,
  repeatedHeader,
  requestIdHeader,
  timeoutHeader,
  type Encoded,
} from './wire';

export type Handler<C extends Contract> = (
  request: ParsedRequestOf<C>,
  context: RequestContext,
) => Promise<ReplyOf<C>> | ReplyOf<C>;

export interface Serving {
  /** Number of received requests without a reply. */
  readonly pending: number;
  /** Accepts no more requests. Resolves when those received are answered. */
  stop(): Promise<void>;
}

/** Limit of concurrent requests on one subject. */
export const defaultMaxPending = 1_024;
const maxRequestIdLength = 128;

export interface ServedSubjectOptions<C extends Contract> {
  readonly transport: Transport;
  readonly logger: Logger;
  readonly contract: C;
  readonly subject: string;
  readonly queue: string | undefined;
  readonly maxPending: number;
  readonly checkReplies: boolean;
  readonly stats: EndpointStats;
  readonly observed: Observed;
  readonly traced: Traced;
  readonly handler: Handler<C>;
}

export class ServedSubject<C extends Contract> implements Serving {
  readonly #subscription: Subscription;
  readonly #pendingRequests = new PendingRequests();
  #pending = 0;
  #idle: (() => void) | undefined;
  #stopped: Promise<void> | undefined;

  constructor(private readonly options: ServedSubjectOptions<C>) {
    this.#subscription = subscribeRequests(
      options.transport,
      options.subject,
      (message) => this.#take(message),
      {
        queue: options.queue,
        logger: options.logger,
        mayReplyTo: (reply, subject) => isSendersInbox(options.contract, subject, reply),
      },
    );
  }

  get pending(): number {
    return this.#pending;
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#drain();
    return this.#stopped;
  }

  async #drain(): Promise<void> {
    await this.#subscription.drain();
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
  }

  #take(message: Message): void {
    const state = this.#pendingRequests.answerTo(message);
    if (state === undefined) void this.#serve(message);
    else this.#respond(message, new Uint8Array(), state);
  }

  async #serve(message: Message): Promise<void> {
    const { time } = this.options.transport;
    const startedAt = time.monotonicMs();
    const answered = this.#pendingRequests.add(message);
    const requestId = requestIdOf(message) ?? this.options.transport.newId();
    const part = this.#trace(message, requestId);
    this.#pending += 1;
    try {
      const answer = this.#answer(message, requestId);
      const reply = answer instanceof Promise ? await answer : answer;
      const encoded = this.#encode(reply);
      const limit = this.#replyLimit();
      const { data, headers }: Encoded =
        encoded.length <= limit
          ? { data: encoded }
          : await compressTo(limit, encoded, message.headers);
      this.#respond(message, data, headers);
      this.#logReply(message, requestId, time.monotonicMs() - startedAt);
      part?.end({ code: 'ok' });
    } catch (thrown) {
      const error = this.#expected(thrown, requestId);
      const { data, headers } = errorReply(error, requestId);
      this.#respond(message, data, headers);
      this.#logReply(message, requestId, time.monotonicMs() - startedAt, error);
      part?.end(outcomeOf(error));
    } finally {
      answered();
      this.#pending -= 1;
      if (this.#pending === 0) this.#idle?.();
    }
  }

  #answer(message: Message, requestId: string): Promise<ReplyOf<C>> | ReplyOf<C> {
    const { contract, maxPending, handler } = this.options;
    if (this.#pending > maxPending) {
      throw new SkeinError('overloaded', 'Too many pending requests', {
        facts: { pending: maxPending },
      });
    }
    const timeoutMs = timeoutOf(message) ?? contract.timeoutMs;
    if (timeoutMs <= 0)
      throw new SkeinError('deadline_exceeded', 'Request timed out before it was handled');
    checkBodySize(message.data.length, contract.maxBodyBytes ?? maxBodyBytes);
    const body = decodeBody(contract, message.data);
    const request = parseBody(contract.request, body, 'The request') as ParsedRequestOf<C>;
    checkSender(contract, request, message.subject);
    const { transport, traced } = this.options;
    const deadline = Deadline.after(timeoutMs, () => transport.time.monotonicMs());
    const { subject, reply: replyTo } = message;
    const tracing = traced.by;
    const forUser = isForUser(message);
    const isRepeated = message.headers?.has(repeatedHeader) ?? false;
    const about = { requestId, ...alsoForOf(message), deadline, subject };
    const author = authorOf(contract, request, message);
    const context = { ...about, replyTo, forUser, isRepeated, tracing, author };
    return handler(request, context);
  }

  /** Traces the request only if the message contains trace headers. Periodic messages such as heartbeats and watches have none. */
  #trace(message: Message, requestId: string): Part | undefined {
    const { contract, traced } = this.options;
    const traceparent = message.headers?.get(traceparentHeader);
    if (traced.by === undefined || traceparent === undefined || traceparent === '') {
      return undefined;
    }
    const { alsoFor = [] } = alsoForOf(message);
    const name = `${contract.service}.${contract.verb}`;
    const requestIds = [requestId, ...alsoFor];
    return traced.by.begin({ kind: 'served', name, requestIds, traceparent });
  }

  /** Logs the reply under the id of its request. */
  #logReply(message: Message, requestId: string, elapsedMs: number, error?: SkeinError): void {
    const { subject } = message;
    const { stats, logger, observed, contract } = this.options;
    stats.count(elapsedMs, error && `${error.code}: ${error.message}`);
    observed.by?.answered(`${contract.service}.${contract.verb}`, elapsedMs, error?.code ?? 'ok');
    if (logger.isLevelEnabled?.('debug') === false) return;
    const ms = Math.round(elapsedMs * 10) / 10;
    const code = error === undefined ? {} : { code: error.code };
    const facts = { requestId, ...alsoForOf(message), subject, ms, ...code };
    logger.debug(facts, 'answered');
  }

  #encode(reply: ReplyOf<C>): Uint8Array {
    const { contract, checkReplies } = this.options;
    if (checkReplies) checkReply(contract, reply);
    return encodeBody(contract, reply);
  }

  #replyLimit(): number {
    return this.options.transport.maxPayloadBytes - headerRoomBytes;
  }

  #expected(thrown: unknown, requestId: string): SkeinError {
    if (thrown instanceof SkeinError && thrown.code !== 'internal') return thrown;
    const stack = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
    this.options.logger.error(
      { subject: this.options.subject, requestId, stack },
      'handler failed',
    );
    return new SkeinError('internal', 'Internal error', { facts: { requestId } });
  }

  #respond(
    message: Message,
    data: Uint8Array,
    headers?: ReturnType<typeof errorReply>['headers'],
  ): void {
    if (this.options.transport.isClosed()) return;
    try {
      message.respond(data, headers === undefined ? undefined : { headers });
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown.message : String(thrown);
      this.options.logger.failed('send the reply', { subject: message.subject, error }, 'error');
    }
  }
}

/** The caller's request id, if it is valid in logs and headers. */
function requestIdOf(message: Message): string | undefined {
  const given = message.headers?.get(requestIdHeader) ?? '';
  const usable = given.length <= maxRequestIdLength && /^[\x21-\x7e]+$/.test(given);
  return usable ? given : undefined;
}

function alsoForOf(message: Message): { alsoFor?: readonly string[] } {
  const given = message.headers?.get(alsoForHeader) ?? '';
  return /^[\x20-\x7e]+$/.test(given) ? { alsoFor: given.split(' ') } : {};
}

/** Hosts and the user `join` can send any header, so only the subject counts for their requests. */
function authorOf(contract: Contract, request: unknown, { headers }: Message): Author | undefined {
  const { speaker, isPublic } = contract;
  if (speaker !== undefined) return { kind: 'host', name: speakerOf(speaker, request) };
  if (isPublic === true) return undefined;
  if (headers?.has(timeoutHeader) !== true) return { kind: 'nats', name: 'nats' };
  if (!headers.has(authorHeader)) return undefined;
  const text = headers.get(authorHeader);
  // A later release may know more kinds of authors.
  return tryOr(() => authorSchema.parse(JSON.parse(decodeURIComponent(text))), undefined);
}

/** Services always send a timeout. The NATS CLI does not. */
function isForUser({ headers }: Message): boolean {
  return headers === undefined || !headers.has(timeoutHeader) || headers.has(forUserHeader);
}

function timeoutOf(message: Message): number | undefined {
  const given = message.headers?.get(timeoutHeader) ?? '';
  if (given === '') return undefined;
  const ms = Number(given);
  return Number.isFinite(ms) ? ms : undefined;
}

/**
 * NATS permissions prevent the use of another sender's subject. This check prevents a body with another sender's name on the own subject.
 */
function checkSender(contract: Contract, request: unknown, subject: string): void {
  const { speaker } = contract;
  if (speaker === undefined) return;
  const named = speakerOf(speaker, request);
  if (contract.subject(named) === subject) return;
  throw new SkeinError(
    'host_mismatch',
    `Request for '${named}' was sent to the subject of another sender, '${subject}'`,
    {
      field: speaker,
      facts: { subject },
    },
  );
}

function checkReply(contract: Contract, reply: unknown): void {
  const parsed = contract.reply.safeParse(reply);
  if (parsed.success) return;
  throw new Error(
    `${contract.service}.${contract.verb} returned an invalid reply: ${parsed.error.message}`,
  );
}
