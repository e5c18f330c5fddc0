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
import { nameOf, type ConversationObserver } from './observer';
import type { RequestContext } from './request-context';
import { outcomeOf, traceparentHeader, type TraceSpan, type Tracing } from './tracing';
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

/** What all subjects of a process share. The observer and the tracing are replaced at run time. */
export interface Common {
  readonly transport: Transport;
  readonly logger: Logger;
  readonly checkReplies: boolean;
  observer?: ConversationObserver | undefined;
  tracing?: Tracing | undefined;
}

/** A contract of a service, and the subjects on which it is served now. */
export interface Endpoint {
  readonly contract: Contract;
  readonly queue: string | undefined;
  readonly stats: EndpointStats;
  readonly subjects: Map<string, Serving>;
}

/** Is among the subjects of its endpoint until it is stopped. */
export class ServedSubject<C extends Contract> implements Serving {
  readonly #subscription: Subscription;
  readonly #pendingRequests = new PendingRequests();
  #pending = 0;
  #idle: (() => void) | undefined;
  #stopped: Promise<void> | undefined;

  constructor(
    private readonly common: Common,
    private readonly endpoint: Endpoint,
    private readonly served: { subject: string; handler: Handler<C>; maxPending: number },
  ) {
    const { transport, logger } = common;
    const take = (message: Message): void => this.#take(message);
    this.#subscription = subscribeRequests(transport, served.subject, take, {
      queue: endpoint.queue,
      logger,
      mayReplyTo: (reply, subject) => isSendersInbox(endpoint.contract, subject, reply),
    });
    endpoint.subjects.set(served.subject, this);
  }

  get pending(): number {
    return this.#pending;
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#drain();
    return this.#stopped;
  }

  async #drain(): Promise<void> {
    this.endpoint.subjects.delete(this.served.subject);
    await this.#subscription.drain();
    if (this.#pending > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
  }

  #take(message: Message): void {
    const state = this.#pendingRequests.answerTo(message);
    if (state === undefined) void this.#serve(message);
    else this.#respond(message, { data: new Uint8Array(), headers: state });
  }

  async #serve(message: Message): Promise<void> {
    const { transport, checkReplies } = this.common;
    const { contract } = this.endpoint;
    const startedAt = transport.time.monotonicMs();
    const answered = this.#pendingRequests.add(message);
    const requestId = requestIdOf(message) ?? transport.newId();
    const span = this.#trace(message, requestId);
    this.#pending += 1;
    try {
      const answer = this.#answer(message, requestId);
      const reply = answer instanceof Promise ? await answer : answer;
      if (checkReplies) checkReply(contract, reply);
      const encoded = encodeBody(contract, reply);
      const limit = transport.maxPayloadBytes - headerRoomBytes;
      const fits = encoded.length <= limit;
      this.#respond(
        message,
        fits ? { data: encoded } : await compressTo(limit, encoded, message.headers),
      );
      this.#logReply(message, requestId, startedAt);
      span?.end({ code: 'ok' });
    } catch (thrown) {
      const error = this.#expected(thrown, requestId);
      this.#respond(message, errorReply(error, requestId));
      this.#logReply(message, requestId, startedAt, error);
      span?.end(outcomeOf(error));
    } finally {
      answered();
      this.#pending -= 1;
      if (this.#pending === 0) this.#idle?.();
    }
  }

  #answer(message: Message, requestId: string): Promise<ReplyOf<C>> | ReplyOf<C> {
    const { contract } = this.endpoint;
    const { maxPending, handler } = this.served;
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
    const { transport, tracing } = this.common;
    const deadline = Deadline.after(timeoutMs, () => transport.time.monotonicMs());
    const { subject, reply: replyTo } = message;
    const forUser = isForUser(message);
    const isRepeated = message.headers?.has(repeatedHeader) ?? false;
    const about = { requestId, ...alsoForOf(message), deadline, subject };
    const author = authorOf(contract, request, message);
    const context = { ...about, replyTo, forUser, isRepeated, tracing, author };
    return handler(request, context);
  }

  /** Traces the request only if the message contains trace headers. Periodic messages such as heartbeats and watches have none. */
  #trace(message: Message, requestId: string): TraceSpan | undefined {
    const { tracing } = this.common;
    const traceparent = message.headers?.get(traceparentHeader) ?? '';
    if (tracing === undefined || traceparent === '') return undefined;
    const { alsoFor = [] } = alsoForOf(message);
    const name = nameOf(this.endpoint.contract);
    const requestIds = [requestId, ...alsoFor];
    return tracing.begin({ kind: 'served', name, requestIds, traceparent });
  }

  /** Logs the reply under the id of its request. */
  #logReply(message: Message, requestId: string, startedAt: number, error?: SkeinError): void {
    const { subject } = message;
    const { transport, logger, observer } = this.common;
    const { stats, contract } = this.endpoint;
    const elapsedMs = transport.time.monotonicMs() - startedAt;
    stats.count(elapsedMs, error && `${error.code}: ${error.message}`);
    observer?.answered(nameOf(contract), elapsedMs, error?.code ?? 'ok');
    if (logger.isLevelEnabled?.('debug') === false) return;
    const ms = Math.round(elapsedMs * 10) / 10;
    const code = error === undefined ? {} : { code: error.code };
    const facts = { requestId, ...alsoForOf(message), subject, ms, ...code };
    logger.debug(facts, 'answered');
  }

  #expected(thrown: unknown, requestId: string): SkeinError {
    if (thrown instanceof SkeinError && thrown.code !== 'internal') return thrown;
    const stack = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
    this.common.logger.error({ subject: this.served.subject, requestId, stack }, 'handler failed');
    return new SkeinError('internal', 'Internal error', { facts: { requestId } });
  }

  #respond(message: Message, { data, headers }: Encoded): void {
    if (this.common.transport.isClosed()) return;
    try {
      message.respond(data, headers === undefined ? undefined : { headers });
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown.message : String(thrown);
      this.common.logger.failed('send the reply', { subject: message.subject, error }, 'error');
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
  const message = `Request for '${named}' was sent to the subject of another sender, '${subject}'`;
  throw new SkeinError('host_mismatch', message, { field: speaker, facts: { subject } });
}

function checkReply(contract: Contract, reply: unknown): void {
  const parsed = contract.reply.safeParse(reply);
  if (parsed.success) return;
  throw new Error(`${nameOf(contract)} returned an invalid reply: ${parsed.error.message}`);
}
