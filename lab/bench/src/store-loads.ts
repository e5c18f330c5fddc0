// Puts a load on Skein's store with Skein's own client. etcd-load.go does the same for etcd.

import { createHistogram } from 'node:perf_hooks';
import { atMost } from '@skein/basics';
import { systemTime } from '@skein/machine';
import type { StoreClient } from '@skein/store-client';
import { closedLoop } from './closed-loop';
import type { Sample } from './figure';
import type { CallLoad, FillLoad, Load, WatchLoad } from './peer';

const value = 'v'.repeat(200);
const deliveryLimitMs = 60_000;

export function runLoad(store: StoreClient, load: Load): Promise<Sample> {
  if (load.kind === 'watches') return watches(store, load);
  return load.kind === 'fill' ? fill(store, load) : calls(store, load);
}

async function calls(store: StoreClient, load: CallLoad): Promise<Sample> {
  const operation = async (call: number): Promise<void> => {
    const key = `${load.prefix}${call % load.keys}`;
    if (load.kind === 'puts') await store.put({ key, value });
    else if (load.kind === 'transactions') await putAll(store, load, call * load.batch);
    else if (!(await store.get(key))) throw new Error('a written key is missing');
  };
  const cpuBefore = process.cpuUsage();
  const result = await closedLoop({ ...load, operation });
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    rate: Math.round(result.ratePerSecond),
    p50: result.p50Us / 1_000,
    p99: result.p99Us / 1_000,
    max: result.maxUs / 1_000,
    failures: result.failures,
    clientCpu: (user + system) / 10 / (load.warmUpMs + load.durationMs),
  };
}

async function putAll(store: StoreClient, load: CallLoad | FillLoad, first: number): Promise<void> {
  const keyAt = (at: number): string => `${load.prefix}${(first + at) % load.keys}`;
  const keys = Array.from({ length: load.batch }, (_, at) => keyAt(at));
  await store.txn({ success: keys.map((key) => ({ type: 'put', key, value })) });
}

async function fill(store: StoreClient, load: FillLoad): Promise<Sample> {
  const { callers, batch, keys } = load;
  const startMs = performance.now();
  await inParallel(callers, async (caller) => {
    for (let first = caller * batch; first < keys; first += callers * batch)
      await putAll(store, load, first);
  });
  return { loading: (performance.now() - startMs) / 1_000 };
}

/** Writes the time of each write as its value, and waits until each watcher has them all. */
async function watches(store: StoreClient, load: WatchLoad): Promise<Sample> {
  const { prefix, watchers, writes, callers } = load;
  const histogram = createHistogram();
  let done = (): void => undefined;
  const allSeen = new Promise<void>((resolve) => (done = resolve));
  const open = Array.from({ length: watchers }, () =>
    store.watch({
      prefix,
      onEvents: (revisions) => {
        const nowMs = performance.now();
        for (const { kv } of revisions.flatMap(({ events }) => events))
          histogram.record(Math.max(1, Math.round((nowMs - Number(kv.value)) * 1_000)));
        if (histogram.count >= writes * watchers) done();
      },
    }),
  );
  await Promise.all(open.map(({ opened }) => opened));
  const startMs = performance.now();
  await inParallel(callers, async (caller) => {
    for (let write = caller; write < writes; write += callers) {
      const sentAt = String(performance.now()).padEnd(value.length);
      await store.put({ key: `${prefix}${write % 100}`, value: sentAt });
    }
  });
  await atMost(systemTime, deliveryLimitMs, allSeen);
  const seconds = (performance.now() - startMs) / 1_000;
  for (const watch of open) watch.close();
  if (histogram.count < writes * watchers)
    throw new Error(`only ${histogram.count} of ${writes * watchers} events were delivered`);
  const [p50, p99] = [histogram.percentile(50) / 1_000, histogram.percentile(99) / 1_000];
  return { events: Math.round(histogram.count / seconds), p50, p99 };
}

function inParallel(count: number, work: (at: number) => Promise<void>): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, at) => work(at)));
}
