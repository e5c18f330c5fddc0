import { expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { systemTime as time } from '@skein/machine';
import { silentLogger as logger } from '@skein/messaging';
import { FreshView } from '@skein/registry';
import { createMemoryStore } from '@skein/store-client/test';
import { silentMeter } from '@skein/telemetry';
import { measureView } from './view-metrics';

it('counts each port of a published range', async () => {
  const store = createMemoryStore();
  const ports = [
    { protocol: 'tcp', port: 8080, targetPort: 80 },
    { protocol: 'udp', port: 7000, targetPort: 7000, count: 10 },
  ];
  const record = { networkId: 'n1', name: 'api', ports, cause: { request: 'r', at: 1 } };
  await store.put({ key: keys.ports('n1', 'api'), value: JSON.stringify(record) });
  const { revision, kvs } = await store.range({ key: keys.allPorts, prefix: true });
  const view = new FreshView({ store, time, logger });
  view.reset(revision, kvs);
  const gauges = new Map<string, () => unknown>();
  measureView(
    { ...silentMeter, gauge: (metric, read) => void gauges.set(metric, read) },
    { view, history: { bytes: () => Promise.resolve(0) }, isServing: () => true },
  );
  expect(gauges.get('publishedPorts')?.()).toBe(11);
});
