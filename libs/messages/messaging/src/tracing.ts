// Interface for tracing requests through the services. Each message is a span of a trace. The implementation is elsewhere. Within a
// process, the request's id identifies the current span, and a header carries it to the next process.

import { errorCodes, SkeinError } from '@skein/contracts';

/** W3C Trace Context, the format of HTTP and the NATS tools. */
export const traceparentHeader = 'traceparent';

/** `request`: a request from outside. `served` and `asked`: the two sides of a request over NATS. `within`: work inside the process. */
export type TraceSpanKind = 'request' | 'served' | 'asked' | 'within';

export interface TraceSpanStart {
  readonly kind: TraceSpanKind;
  /** `service.verb` of a message, or the name of the work. */
  readonly name: string;
  /** Ids of the requests that caused the span. Its parent is the first one that is traced, and it links to the others. */
  readonly requestIds: readonly string[];
  /** Header of the request, not validated. */
  readonly traceparent?: string | undefined;
  readonly facts?: TraceSpanFacts | undefined;
}

export type TraceSpanFacts = Readonly<Record<string, string | number>>;

/** A span that has started and not ended. */
export interface TraceSpan {
  /** Header for messages that are sent within this span. */
  readonly traceparent: string;
  /** `ok`, or the error code and whether it is a failure or a refusal. Ending the span twice is harmless. */
  end(outcome: TraceSpanOutcome): void;
}

export interface TraceSpanOutcome {
  readonly code: string;
  readonly isFailure?: boolean | undefined;
  readonly facts?: TraceSpanFacts | undefined;
}

export interface Tracing {
  /** Undefined if none of the requests is traced. */
  begin(start: TraceSpanStart): TraceSpan | undefined;
}

/** The part of a RequestContext that tracing needs. */
export interface TracedContext {
  /** Sent with every request that is made for this one, and logged by all services. */
  readonly requestId: string;
  /** Ids of further requests in the same message. */
  readonly alsoFor?: readonly string[] | undefined;
  /** Undefined if tracing is off. */
  readonly tracing?: Tracing | undefined;
}

/** Runs the work as its own span of the requests in the context. */
export function within<Result>(
  context: TracedContext,
  name: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const { requestId, alsoFor = [], tracing } = context;
  const span = tracing?.begin({ kind: 'within', name, requestIds: [requestId, ...alsoFor] });
  return span === undefined ? work() : until(span, work);
}

/** Runs the work, then ends the span with its outcome. */
export async function until<Result>(span: TraceSpan, work: () => Promise<Result>): Promise<Result> {
  try {
    const result = await work();
    span.end({ code: 'ok' });
    return result;
  } catch (thrown) {
    span.end(outcomeOf(thrown));
    throw thrown;
  }
}

export function outcomeOf(thrown: unknown): TraceSpanOutcome {
  const { code } = SkeinError.from(thrown);
  return { code, isFailure: errorCodes[code].status >= 500 };
}
