// Sends the parts of requests as OpenTelemetry spans, with OpenTelemetry's own exporter. Its packages read their
// standard environment variables themselves. Only this file loads them.

import {
  diag,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Link,
  type Span,
  type SpanContext,
  type Tracer,
} from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { detectResources, envDetector, resourceFromAttributes } from '@opentelemetry/resources';
import {
  TracerProvider,
  BatchSpanProcessor,
  type ReadableSpan,
  type SpanExporter,
} from '@opentelemetry/sdk-trace';
import { atMost } from '@skein/basics';
import { systemTime } from '@skein/machine';
import type { TraceSpan, TraceSpanKind, TraceSpanOutcome, TraceSpanStart } from '@skein/messaging';
import { OpenSpans } from './open-spans';
import { batchSettings, chosenSampler, spanLimits } from './standard-settings';
import { formatTraceparent, parseTraceparent } from './traceparent';
import type { Traces, TracesOptions } from './traces';

/** How long stopping waits for a collector that does not answer. */
const closeLimitMs = 1_000;

const spanKinds: Readonly<Record<TraceSpanKind, SpanKind>> = {
  request: SpanKind.SERVER,
  served: SpanKind.SERVER,
  asked: SpanKind.CLIENT,
  within: SpanKind.INTERNAL,
};

/** A span, and the requests for which it records work. */
interface SpanOfRequests {
  readonly span: Span;
  readonly requestIds: readonly string[];
}

export class OpenTelemetry implements Traces {
  readonly #provider: TracerProvider;
  readonly #tracer: Tracer;
  readonly #openSpans = new OpenSpans<SpanContext>();

  constructor(options: TracesOptions) {
    // During construction, the packages log only about their settings.
    const { onIgnored: warn } = options;
    const silent = () => undefined;
    diag.setLogger({ error: warn, warn, info: silent, debug: silent, verbose: silent });
    const exporter = telling(new OTLPTraceExporter({ url: options.url }), options.onFault);
    this.#provider = new TracerProvider({
      resource: resourceOf(options),
      spanProcessors: [new BatchSpanProcessor({ exporter, ...batchSettings() })],
      sampler: chosenSampler(),
      spanLimits: spanLimits(),
    });
    this.#tracer = this.#provider.getTracer('skein', options.version);
    diag.disable();
  }

  begin(start: TraceSpanStart): TraceSpan | undefined {
    const spans = this.#spans(start);
    const [lead] = spans;
    if (lead === undefined) return undefined;
    const leave =
      start.kind === 'asked'
        ? []
        : spans.map(({ span, requestIds }) =>
            this.#openSpans.enter(requestIds, span.spanContext()),
          );
    const { traceId, spanId, traceFlags } = lead.span.spanContext();
    return {
      traceparent: formatTraceparent({ traceId, spanId, isSampled: isSampled(traceFlags) }),
      end: (outcome) => {
        for (const each of leave.splice(0)) each();
        for (const { span } of spans.splice(0)) endSpan(span, start, outcome);
      },
    };
  }

  close(): Promise<void> {
    const shutdown = this.#provider.shutdown().catch(() => undefined);
    return atMost(systemTime, closeLimitMs, shutdown);
  }

  /**
   * One span for each trace that the part belongs to. The first one and each of the others have links to each other.
   */
  #spans(start: TraceSpanStart): SpanOfRequests[] {
    const { kind, requestIds, traceparent } = start;
    if (kind === 'request' || kind === 'served') {
      const parent = traceparent === undefined ? undefined : remote(traceparent);
      if (kind === 'served' && parent === undefined) return [];
      return [{ span: this.#span(start, parent, []), requestIds }];
    }
    const traces = this.#tracesOf(requestIds);
    const [first, ...others] = traces.values();
    if (first === undefined) return [];
    const links = others.map(({ place }) => ({ context: place }));
    const lead = { span: this.#span(start, first.place, links), requestIds: first.requestIds };
    const link = { context: lead.span.spanContext() };
    const rest = others.map(({ place, requestIds: own }) => ({
      span: this.#span({ ...start, requestIds: own }, place, [link]),
      requestIds: own,
    }));
    return [lead, ...rest];
  }

  #tracesOf(requestIds: readonly string[]) {
    const traces = new Map<string, { place: SpanContext; requestIds: string[] }>();
    for (const id of requestIds) {
      const place = this.#openSpans.at(id);
      if (place === undefined) continue;
      traces.getOrInsert(place.traceId, { place, requestIds: [] }).requestIds.push(id);
    }
    return traces;
  }

  #span(start: TraceSpanStart, parent: SpanContext | undefined, links: Link[]): Span {
    const { kind, name, requestIds, facts } = start;
    const [requestId] = requestIds;
    const attributes = {
      ...(requestId === undefined ? {} : { 'skein.request_id': requestId }),
      ...(kind === 'served' || kind === 'asked' ? conversationOf(name) : {}),
      ...facts,
    };
    const context =
      parent === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent);
    return this.#tracer.startSpan(name, { kind: spanKinds[kind], attributes, links }, context);
  }
}

const isSampled = (flags: number): boolean => (flags & TraceFlags.SAMPLED) !== 0;

function conversationOf(name: string) {
  const [service = '', method = ''] = name.split('.');
  return { 'rpc.system': 'nats', 'rpc.service': service, 'rpc.method': method };
}

function remote(traceparent: string): SpanContext | undefined {
  const place = parseTraceparent(traceparent);
  if (place === undefined) return undefined;
  const { traceId, spanId } = place;
  const traceFlags = place.isSampled ? TraceFlags.SAMPLED : TraceFlags.NONE;
  return { traceId, spanId, traceFlags, isRemote: true };
}

/** A refused request is an error for the client, but not for the server. */
function endSpan(
  span: Span,
  { kind }: TraceSpanStart,
  { code, isFailure, facts }: TraceSpanOutcome,
): void {
  if (facts !== undefined) span.setAttributes(facts);
  if (code !== 'ok') {
    span.setAttribute('error.type', code);
    if (isFailure === true || kind === 'asked') span.setStatus({ code: SpanStatusCode.ERROR });
  }
  span.end();
}

function resourceOf({ serviceName, givenName, version, instance }: TracesOptions) {
  const own = resourceFromAttributes({
    'service.name': serviceName,
    'service.namespace': 'skein',
    'service.version': version,
    ...(instance === undefined ? {} : { 'service.instance.id': instance }),
  });
  const said = detectResources({ detectors: [envDetector] });
  const given = resourceFromAttributes(
    givenName === undefined ? {} : { 'service.name': givenName },
  );
  return own.merge(said).merge(given);
}

/** Reports each change between working and failing. */
function telling(exporter: SpanExporter, onFault: TracesOptions['onFault']): SpanExporter {
  let isFailing = false;
  return {
    export: (spans: ReadableSpan[], done) =>
      exporter.export(spans, (result) => {
        const failed = result.error !== undefined || result.code !== 0;
        if (failed !== isFailing) {
          onFault(failed ? (result.error?.message ?? 'the collector refuses them') : undefined);
        }
        isFailing = failed;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
    forceFlush: async () => exporter.forceFlush?.(),
  };
}
