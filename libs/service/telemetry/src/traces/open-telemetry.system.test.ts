// The spans that a collector receives over HTTP.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { Collector } from '../../../../../test/support/collector';
import { OpenTelemetry } from './open-telemetry';

let collector: Collector;
let faults: (string | undefined)[];
let ignored: string[];

beforeEach(async () => {
  collector = await Collector.start();
  faults = [];
  ignored = [];
});
afterEach(() => collector.stop());

const open = (givenName?: string): OpenTelemetry =>
  new OpenTelemetry({
    serviceName: 'skein-test',
    givenName,
    version: '1.2.3',
    instance: 't1',
    url: `${collector.endpoint}/v1/traces`,
    onIgnored: (setting) => ignored.push(setting),
    onFault: (fault) => faults.push(fault),
  });

describe('a span of a trace', () => {
  it('belongs to the current part of its request', async () => {
    const traces = open();
    const request = traces.begin({ kind: 'request', name: 'GET /', requestIds: ['r1'] });
    const within = traces.begin({ kind: 'within', name: 'work', requestIds: ['r1'] });
    const asked = traces.begin({ kind: 'asked', name: 'ipam.allocate', requestIds: ['r1'] });
    asked?.end({ code: 'pool_exhausted' });
    within?.end({ code: 'ok' });
    const after = traces.begin({ kind: 'asked', name: 'store.txn', requestIds: ['r1'] });
    after?.end({ code: 'ok' });
    request?.end({ code: 'ok' });
    expect(traces.begin({ kind: 'within', name: 'late', requestIds: ['r1'] })).toBeUndefined();
    await traces.close();
    const names = new Map(collector.spans.map((span) => [span.spanId, span.name]));
    const told = collector.spans.map(({ name, parentId, isError }) => [
      name,
      names.get(parentId),
      isError,
    ]);
    expect(told.toSorted()).toEqual([
      ['GET /', undefined, false],
      ['ipam.allocate', 'work', true],
      ['store.txn', 'GET /', false],
      ['work', 'GET /', false],
    ]);
  });

  it('is not recorded for requests without a trace', () => {
    const traces = open();
    expect(traces.begin({ kind: 'asked', name: 'a.b', requestIds: ['r1'] })).toBeUndefined();
    expect(traces.begin({ kind: 'served', name: 'a.b', requestIds: ['r1'] })).toBeUndefined();
    const traceparent = 'no such thing';
    expect(
      traces.begin({ kind: 'served', name: 'a.b', requestIds: ['r1'], traceparent }),
    ).toBeUndefined();
    return traces.close();
  });

  it('for several requests is in the trace of each, with links between them', async () => {
    const traces = open();
    const requests = ['r1', 'r2', 'r3'].map((id) =>
      traces.begin({ kind: 'request', name: id, requestIds: [id] }),
    );
    const requestIds = ['none', 'r1', 'r2', 'r3', 'r2'];
    const shared = traces.begin({ kind: 'asked', name: 'store.batch', requestIds });
    const lead = shared?.traceparent.split('-') ?? [];
    shared?.end({ code: 'ok' });
    for (const request of requests) request?.end({ code: 'ok' });
    await traces.close();
    const of = (name: string) => collector.spans.filter((span) => span.name === name);
    const [first, second, third] = ['r1', 'r2', 'r3'].map((name) => of(name)[0]);
    const asked = of('store.batch');
    expect(asked.map(({ traceId }) => traceId).toSorted()).toEqual(
      [first, second, third].map((span) => span?.traceId).toSorted(),
    );
    const own = asked.find(({ spanId }) => spanId === lead[2]);
    expect(own?.traceId).toBe(first?.traceId);
    expect(own?.links).toEqual([second?.spanId, third?.spanId]);
    for (const other of asked.filter((span) => span !== own)) {
      expect(other.links).toEqual([own?.spanId]);
    }
  });
});

describe('a service', () => {
  it('is reported with its name, version and replica, or with the configured name', async () => {
    for (const given of [undefined, 'my-edge']) {
      const traces = open(given);
      traces.begin({ kind: 'request', name: 'x', requestIds: ['r'] })?.end({ code: 'ok' });
      await traces.close();
    }
    expect(collector.spans.map(({ service, instance }) => [service, instance])).toEqual([
      ['skein-test', 't1'],
      ['my-edge', 't1'],
    ]);
  });

  it('reports once that traces are lost, and still stops', async () => {
    collector.status = 400;
    const traces = open();
    traces.begin({ kind: 'request', name: 'x', requestIds: ['r'] })?.end({ code: 'ok' });
    await traces.close();
    expect(faults).toEqual([expect.stringMatching(/\S/)]);
  });

  it('reports invalid settings and continues without them', async () => {
    process.env['OTEL_BSP_SCHEDULE_DELAY'] = 'soon';
    process.env['OTEL_EXPORTER_OTLP_COMPRESSION'] = 'zip';
    try {
      const traces = open();
      traces.begin({ kind: 'request', name: 'x', requestIds: ['r'] })?.end({ code: 'ok' });
      await traces.close();
    } finally {
      delete process.env['OTEL_BSP_SCHEDULE_DELAY'];
      delete process.env['OTEL_EXPORTER_OTLP_COMPRESSION'];
    }
    expect(ignored.join()).toContain('OTEL_BSP_SCHEDULE_DELAY');
    expect(ignored.join()).toContain('OTEL_EXPORTER_OTLP_COMPRESSION');
    expect(collector.spans).toHaveLength(1);
  });
});
