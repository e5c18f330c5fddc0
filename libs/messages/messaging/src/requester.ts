// The client side: sends a request, waits for the reply until the deadline, and converts failures to errors. The code is `unavailable` only
// if the request was certainly not executed, and `unknown_outcome` if it may have been executed and can't be repeated. An idempotent
// request is sent again if the process that received it has exited without a reply.

import { errors } from '@nats-io/transport-node';
import {
  SkeinError,
  speakerOf,
  withRetry,
  type Author,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import { elapsed } from '@skein/basics';
import { Deadline } from './deadline';
import { onceLost } from './lost-requests';
import { nameOf } from './observer';
import type { RequestContext } from './request-context';
import { until, type Tracing } from './tracing';
import type { Message, Transport } from './transport';
import {
  checkBodySize,
  decodeBody,
  encodeBody,
  encodingHeader,
  errorOf,
  headerRoomBytes,
  requestHeaders,
  unpacked,
} from './wire';

export interface RequestOptions {
  /** The instance, for a contract that each instance serves on its own subject. */
  readonly instance?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly deadline?: Deadline | undefined;
  readonly requestId?: string | undefined;
  /** Ids of further requests for which this one is made. */
  readonly alsoFor?: readonly string[] | undefined;
  /** The request for which this one is made. Its id is sent along, and its deadline applies. */
  readonly context?: RequestContext | undefined;
  /**
   * While no process serves the subject, repeat the request with pauses until the deadline.
   * Default: only a request to an agent is repeated, and only for `agentAwayMs`.
   */
  readonly retryUnavailable?: boolean | undefined;
  /** True for a request of a user, not of this service itself. */
  readonly forUser?: boolean | undefined;
  /** Default: the author of `context`. */
  readonly author?: Author | undefined;
  /** Called before the request is sent again although an earlier attempt may have been received. */
  readonly onRepeat?: (() => void) | undefined;
}

interface Outgoing extends Pick<RequestOptions, 'alsoFor' | 'forUser' | 'author' | 'onRepeat'> {
  readonly contract: Contract;
  readonly subject: string;
  readonly data: Uint8Array;
  readonly deadline: Deadline;
  readonly requestId: string;
  traceparent: string | undefined;
  /** Whether to send the request again if the server that received it has exited. */
  readonly mayRepeat: boolean;
  /** Attempts that count as lost. A reply that still arrives is used. */
  readonly lost: Promise<Message>[];
}

/** The services that write the author of a request to the store. */
const writers = new Set(['registry', 'ipam']);

/**
 * An agent is away for a moment when it changes its NATS server or renews its credentials. Unlike a
 * service, it has no replica that would answer meanwhile.
 */
const agentAwayMs = 1_000;

function patienceMsOf({ service }: Contract, { retryUnavailable }: RequestOptions): number {
  if (retryUnavailable !== undefined) return retryUnavailable ? Infinity : 0;
  return service === 'host-agent' ? agentAwayMs : 0;
}

/** Internal error: no process received the request. */
class NoReceiver extends SkeinError {
  constructor(subject: string, message: string, cause?: unknown) {
    super('unavailable', message, { facts: { subject }, cause });
  }
}

/** Internal error: the process that received the request will not answer it. */
class Lost extends Error {}

export class Requester {
  constructor(
    private readonly transport: Transport,
    private readonly traced: { readonly tracing?: Tracing | undefined },
  ) {}

  async request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions,
  ): Promise<ReplyOf<C>> {
    const { speaker } = contract;
    const token = speaker === undefined ? options.instance : speakerOf(speaker, body);
    const patienceMs = patienceMsOf(contract, options);
    const outgoing: Outgoing = {
      contract,
      subject: contract.subject(token),
      data: encodeBody(contract, body),
      deadline: this.#deadlineOf(contract, options),
      requestId: options.requestId ?? options.context?.requestId ?? this.transport.newId(),
      alsoFor: options.alsoFor ?? options.context?.alsoFor,
      forUser: options.forUser,
      author: writers.has(contract.service)
        ? (options.author ?? options.context?.author)
        : undefined,
      traceparent: undefined,
      mayRepeat: contract.idempotent && patienceMs > 0,
      onRepeat: options.onRepeat,
      lost: [],
    };
    checkBodySize(outgoing.data.length, this.transport.maxPayloadBytes - headerRoomBytes);
    return (await this.#asSpan(outgoing, () => this.#attempt(outgoing, patienceMs))) as ReplyOf<C>;
  }

  /** If the request is traced, runs all its attempts as a span of the request for which it is made. */
  #asSpan(outgoing: Outgoing, ask: () => Promise<unknown>): Promise<unknown> {
    const { contract, requestId, alsoFor = [] } = outgoing;
    const requestIds = [requestId, ...alsoFor];
    const span = this.traced.tracing?.begin({ kind: 'asked', name: nameOf(contract), requestIds });
    if (span === undefined) return ask();
    outgoing.traceparent = span.traceparent;
    return until(span, ask);
  }

  #deadlineOf(contract: Contract, options: RequestOptions): Deadline {
    const now = (): number => this.transport.time.monotonicMs();
    const given = [options.deadline, options.context?.deadline].filter(
      (each) => each !== undefined,
    );
    if (options.timeoutMs !== undefined) given.push(Deadline.after(options.timeoutMs, now));
    else if (options.deadline === undefined) given.push(Deadline.after(contract.timeoutMs, now));
    return given.reduce((one, other) => Deadline.earlier(one, other));
  }

  /** `patienceMs`: for how long the request is repeated while no process receives it. */
  async #attempt(outgoing: Outgoing, patienceMs: number): Promise<unknown> {
    const { deadline } = outgoing;
    const { time, random } = this.transport;
    let givesUpAt: number | undefined;
    const isPatient = (): boolean => {
      givesUpAt ??= time.monotonicMs() + patienceMs;
      return time.monotonicMs() < givesUpAt;
    };
    try {
      return await withRetry(() => this.#once(outgoing), {
        mayRepeat: (error) =>
          error.cause instanceof Lost ||
          (error instanceof NoReceiver && patienceMs > 0 && isPatient()),
        pause: (ms) => elapsed(time, ms),
        remainingMs: () => deadline.remainingMs(),
        random,
      });
    } catch (thrown) {
      // No process received the last attempt, but an earlier one may have taken effect.
      if (outgoing.lost.length > 0 && thrown instanceof NoReceiver)
        throw failureOf(outgoing, thrown);
      throw thrown;
    }
  }

  async #once(outgoing: Outgoing): Promise<unknown> {
    const { subject, deadline, requestId, alsoFor, forUser, traceparent } = outgoing;
    const remainingMs = deadline.remainingMs();
    if (remainingMs < 1) {
      throw new SkeinError('deadline_exceeded', 'Timed out before the request was sent', {
        facts: { subject, requestId },
      });
    }
    if (!this.transport.isConnected()) throw new NoReceiver(subject, 'NATS is not connected');
    // Only requests that can be repeated are checked for loss.
    const messageId = outgoing.mayRepeat ? this.transport.newId() : undefined;
    const isRepeated = outgoing.lost.length > 0;
    if (isRepeated) outgoing.onRepeat?.();
    const fields = { requestId, remainingMs, alsoFor, forUser, traceparent, messageId, isRepeated };
    const asked = this.transport.request(subject, outgoing.data, {
      timeout: remainingMs,
      headers: requestHeaders({ author: outgoing.author, ...fields }),
    });
    let reply: Message;
    try {
      reply = await (messageId === undefined
        ? asked
        : this.#unlessLost(asked, outgoing, messageId));
    } catch (cause) {
      throw failureOf(outgoing, cause);
    }
    const { maxReplyBytes } = outgoing.contract;
    if (maxReplyBytes !== undefined) checkBodySize(reply.data.length, maxReplyBytes);
    const refusal = errorOf(reply.data, reply.headers);
    if (refusal !== undefined) throw refusal;
    if (reply.headers?.has(encodingHeader) !== true) return decodeReply(reply.data, outgoing);
    return decodeReply(await unpacked(reply.data, reply.headers, maxReplyBytes), outgoing);
  }

  #unlessLost(asked: Promise<Message>, outgoing: Outgoing, messageId: string): Promise<Message> {
    const { subject, lost } = outgoing;
    const earlierAttempts = lost.length;
    return new Promise((resolve, reject) => {
      const awaited = { transport: this.transport, subject, messageId, earlierAttempts };
      const endChecks = onceLost(awaited, () => {
        lost.push(asked);
        reject(new Lost('The service stopped before it replied'));
      });
      const takeResult = (reply: Message): void => {
        // Ignores an error, since the current attempt may still succeed.
        if (errorOf(reply.data, reply.headers) === undefined) resolve(reply);
      };
      for (const earlier of lost) earlier.then(takeResult, () => undefined);
      asked.then(resolve, reject).finally(endChecks);
    });
  }
}

function failureOf({ contract, subject, requestId }: Outgoing, cause: unknown): SkeinError {
  if (cause instanceof errors.RequestError && cause.isNoResponders()) {
    return new NoReceiver(subject, `No service responds to '${nameOf(contract)}'`, cause);
  }
  const root = cause instanceof Error && cause.cause !== undefined ? cause.cause : cause;
  if (root instanceof errors.PermissionViolationError) {
    return new SkeinError(
      'forbidden',
      `Permission denied: this NATS user cannot send requests to '${subject}'`,
      { cause },
    );
  }
  if (
    root instanceof errors.ClosedConnectionError ||
    root instanceof errors.DrainingConnectionError
  ) {
    return new SkeinError('unavailable', 'The connection is closing', {
      facts: { subject },
      cause,
    });
  }
  const facts = { subject, requestId };
  const message = cause instanceof Lost ? cause.message : 'Request timed out';
  return contract.onTimeout === 'deadline_exceeded'
    ? new SkeinError('deadline_exceeded', message, { facts, cause })
    : new SkeinError('unknown_outcome', 'Request timed out; its outcome is unknown', {
        facts,
        cause,
      });
}

function decodeReply(data: Uint8Array, { contract, subject }: Outgoing): unknown {
  try {
    return decodeBody(contract, data);
  } catch (cause) {
    throw new SkeinError('internal', 'The reply is not JSON', { facts: { subject }, cause });
  }
}
