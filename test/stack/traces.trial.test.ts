// Traces of requests through a real cluster, as an external collector receives them.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { Collector, type ReceivedSpan } from '../../libs/service/telemetry/test/collector';

const endpoints = '/v1/networks/web/endpoints';

let collector: Collector;
let stack: Stack;

beforeAll(async () => {
  collector = await Collector.start();
  stack = await Stack.start({
    hosts: 2,
    tracing: { OTEL_EXPORTER_OTLP_ENDPOINT: collector.endpoint, OTEL_BSP_SCHEDULE_DELAY: '100' },
  });
  expect((await stack.call('POST', '/v1/networks', { name: 'web' })).status).toBe(201);
  // Adds h1 to the network, so that further attaches involve it.
  expect((await stack.call('POST', endpoints, { host: 'h1', name: 'first' })).status).toBe(201);
});

afterAll(async () => {
  await stack?.stop();
  await collector?.stop();
});

async function attach(name: string, headers: Record<string, string> = {}): Promise<void> {
  const given = { 'x-request-id': name, ...headers };
  const { status, body } = await stack.call('POST', endpoints, { host: 'h2', name }, given);
  expect([status, body.behind]).toEqual([201, []]);
}

/** The spans of this request's trace, once all services have sent theirs. */
async function traceOf(requestId: string, isWhole: (spans: readonly ReceivedSpan[]) => boolean) {
  await eventually(() => isWhole(collector.traceOf(requestId)));
  return collector.traceOf(requestId);
}

/** Each span as the path of names from the root; a span without a known parent is its own root. */
function pathsOf(spans: readonly ReceivedSpan[]): string[] {
  const byId = new Map(spans.map((span) => [span.spanId, span]));
  const pathOf = ({ service, name, parentId }: ReceivedSpan): string => {
    const own = `${service.replace('skein-', '')}:${name}`;
    const parent = byId.get(parentId);
    return parent === undefined ? own : `${pathOf(parent)} > ${own}`;
  };
  return spans.map(pathOf).sort();
}

const has = (service: string, name: string) => (spans: readonly ReceivedSpan[]) =>
  spans.some((span) => span.service === service && span.name === name);
const root = `POST ${endpoints.replace('web', '{network}')}`;
/** Spans may arrive before their parents, since each service sends its own. */
const isOneTree = (spans: readonly ReceivedSpan[]): boolean => {
  const ids = new Set(spans.map(({ spanId }) => spanId));
  return spans.filter(({ parentId }) => !ids.has(parentId)).length === 1;
};
/** The gateway's span ends with its answer, after all others except those of hosts that are behind. */
const isWhole = (spans: readonly ReceivedSpan[]): boolean =>
  has('skein-gateway', root)(spans) &&
  isOneTree(spans) &&
  spans.filter((span) => span.service === 'skein-host-agent').length >= 2;

describe('an attach', () => {
  it('is one trace from the gateway through ipam and the store to both hosts', async () => {
    await attach('alone');
    const spans = await traceOf('alone', isWhole);
    const seen = pathsOf(spans);
    const rootPath = `gateway:${root}`;
    const served = `${rootPath} > gateway:registry.create-endpoints > registry:registry.create-endpoints`;
    expect(seen).toContain(served);
    for (const step of ['commit', 'push']) {
      expect(seen).toContain(`${served} > registry:${step}`);
    }
    const commanded = `${served} > registry:commit > registry:ipam.command > ipam:ipam.command`;
    expect(seen).toContain(`${commanded} > ipam:store.txn > consensus:store.txn`);
    // There is one root, and all other spans are below it.
    expect(seen.filter((path) => !path.startsWith(rootPath))).toEqual([]);
    const programs = spans.filter(({ service }) => service === 'skein-host-agent');
    // A host that does not answer within a second gets a second request.
    expect(new Set(programs.map(({ name, instance }) => `${name} ${instance}`))).toEqual(
      new Set(['host-agent.program h1', 'host-agent.program h2']),
    );
    expect(spans.every(({ startNs, endNs }) => startNs > 0n && endNs >= startNs)).toBe(true);
    const [first] = spans.filter(({ name }) => name === root);
    expect(first?.attributes).toMatchObject({
      'http.response.status_code': 201,
      'skein.request_id': 'alone',
    });
  });

  it('continues the trace of its caller, and is not exported if the caller’s trace is not sampled', async () => {
    const traceId = '4bf92f3577b34da6a3ce929d0e0e4736';
    const parent = '00f067aa0ba902b7';
    await attach('unsampled', { traceparent: `00-${'a'.repeat(32)}-${parent}-00` });
    await attach('continued', { traceparent: `00-${traceId}-${parent}-01` });
    const spans = await traceOf('continued', isWhole);
    expect(new Set(spans.map((span) => span.traceId))).toEqual(new Set([traceId]));
    expect(spans.find(({ name }) => name === root)?.parentId).toBe(parent);
    expect(collector.traceOf('unsampled')).toEqual([]);
  });

  it('that is refused has a span with the service and the reason', async () => {
    const asked = { host: 'nowhere', name: 'lost' };
    await stack.call('POST', endpoints, asked, { 'x-request-id': 'refused' });
    const spans = await traceOf(
      'refused',
      (all) =>
        has('skein-gateway', root)(all) && all.some(({ service }) => service === 'skein-registry'),
    );
    const refused = spans.filter(({ attributes }) => attributes['error.type'] === 'host_not_found');
    expect(refused.map(({ service, kind, isError }) => [service, kind, isError])).toEqual(
      expect.arrayContaining([
        ['skein-gateway', 3, true],
        ['skein-registry', 2, false],
      ]),
    );
  });
});

it('attaches in one batch each have a trace, with links to the request that leads the batch', async () => {
  const names = Array.from({ length: 12 }, (_, at) => `together-${at}`);
  await Promise.all(names.map((name) => attach(name)));
  const roots = new Set<string>();
  // The leading request's span may reach the collector later.
  const isExplained = (spans: readonly ReceivedSpan[]): boolean => {
    const asked = spans.filter((span) =>
      /^registry\.(create-endpoints|attach-each)$/.test(span.name),
    );
    const known = new Set(collector.spans.map(({ spanId }) => spanId));
    const isPointing = asked.some(({ links }) => links.some((id) => known.has(id)));
    return isPointing || (asked[0] !== undefined && has('skein-registry', asked[0].name)(spans));
  };
  for (const name of names) {
    const spans = await traceOf(name, (all) => has('skein-gateway', root)(all) && isExplained(all));
    expect({ name, isExplained: isExplained(spans) }).toEqual({ name, isExplained: true });
    roots.add(spans.find((span) => span.name === root)?.traceId ?? 'none');
  }
  expect(roots.size).toBe(names.length);
});

it('heartbeats and other internal requests are not traced', () => {
  const apiRequests = /^(GET|POST|DELETE|PUT|PATCH) /;
  const starts = collector.spans.filter(({ parentId }) => parentId === '');
  expect(starts.filter(({ name }) => !apiRequests.test(name))).toEqual([]);
});
