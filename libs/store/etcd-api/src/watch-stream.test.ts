import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { WatchRequest, type WatchResponse } from '@skein/etcd-protocol';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import type { WatchRequest as StoreWatch } from '@skein/store-client';
import { Headers } from './headers';
import { WatchStream } from './watch-stream';

let store: MemoryStore;
let stream: WatchStream;
let responses: WatchResponse[];
let isSlow: boolean;

beforeEach(() => {
  store = createMemoryStore();
  responses = [];
  isSlow = false;
  const call = {
    write: (response: WatchResponse) => responses.push(response) > 0 && !isSlow,
  };
  const member = () => ({ revision: store.revision, term: 1 }) as never;
  stream = new WatchStream(call, store, new Headers({ clusterId: 'c', replicaId: 'r' }, member));
});

afterEach(() => stream.close());

const settled = () => new Promise((resolve) => setImmediate(resolve));

async function send(request: object): Promise<void> {
  void stream.receive(WatchRequest.fromPartial(request));
  await settled();
}

const put = async (key: string, value = ''): Promise<void> => {
  await store.put({ key, value });
  await settled();
};

const key = Buffer.from('k');
const rangeEnd = Buffer.from('l');
const eventsOf = () =>
  responses.flatMap(({ watchId, events }) =>
    events.map(({ kv }) => `${watchId} ${kv?.key} ${kv?.modRevision}`),
  );

describe('a watch stream', () => {
  it('sends events after the confirmation, from the given revision on', async () => {
    await put('k1');
    await put('k2');
    await send({ createRequest: { key, rangeEnd, startRevision: 2n } });
    await put('x');
    await put('k3');
    expect(responses[0]).toMatchObject({ created: true, watchId: 0n, header: { revision: 2n } });
    expect(eventsOf()).toEqual(['0 k2 2', '0 k3 4']);
  });

  it('queues about a megabyte for a slow client, which later gets each event once', async () => {
    await send({ createRequest: { key, rangeEnd } });
    isSlow = true;
    await put('k1', 'x'.repeat(600_000));
    await put('k2', 'x'.repeat(600_000));
    await put('k3');
    expect(eventsOf()).toEqual(['0 k1 1', '0 k2 2']);
    isSlow = false;
    stream.drained();
    await settled();
    expect(eventsOf()).toEqual(['0 k1 1', '0 k2 2', '0 k3 3']);
  });

  it('creates a watch even if the client becomes slow while it opens', async () => {
    await send({ createRequest: { key, rangeEnd } });
    const open: (() => void)[] = [];
    const { watch } = store;
    // As in a cluster, a watch that is closed before the leader has answered never opens.
    store.watch = (request) => {
      const opening = watch.call(store, request);
      let isClosed = false;
      const opened = new Promise<number>((resolve) => {
        open.push(() => isClosed || resolve(store.revision));
      });
      return { ...opening, opened, close: () => ((isClosed = true), opening.close()) };
    };
    await send({ createRequest: { key, rangeEnd } });
    isSlow = true;
    await put('k1', 'x'.repeat(1_100_000));
    for (const each of open.splice(0)) each();
    isSlow = false;
    stream.drained();
    await settled();
    for (const each of open.splice(0)) each();
    await put('k2');
    expect(responses.filter(({ created }) => created).map(({ watchId }) => watchId)).toEqual([
      0n,
      1n,
    ]);
    expect(eventsOf().sort()).toEqual(['0 k1 1', '0 k2 2', '1 k1 1', '1 k2 2']);
  });

  it('confirms a watch from a compacted revision before it cancels it', async () => {
    await put('k1');
    await put('k2');
    store.compact(2);
    await send({ createRequest: { key, rangeEnd, startRevision: 1n } });
    expect(responses).toMatchObject([
      { created: true, canceled: false },
      { created: false, canceled: true, compactRevision: 3n, cancelReason: '' },
    ]);
  });

  it('refuses an empty range and an id in use, and ignores an unknown one', async () => {
    await send({ createRequest: { key, watchId: 5n } });
    await send({ createRequest: { key, watchId: 5n } });
    await send({ createRequest: { key: rangeEnd, rangeEnd: key } });
    await send({ cancelRequest: { watchId: 9n } });
    await send({ cancelRequest: { watchId: 5n } });
    expect(responses).toMatchObject([
      { watchId: 5n, created: true },
      { watchId: -1n, canceled: true, cancelReason: expect.stringContaining('duplicate watch ID') },
      { watchId: -1n, canceled: true, cancelReason: 'mvcc: watcher range is empty' },
      { watchId: 5n, canceled: true, created: false },
    ]);
  });

  it('reports progress when all watches have reached the revision', async () => {
    await send({ createRequest: { key } });
    await send({ createRequest: { key: rangeEnd } });
    await put('x');
    await send({ progressRequest: {} });
    expect(responses.at(-1)).toMatchObject({ watchId: -1n, events: [], header: { revision: 1n } });
  });

  /** Watches that report progress only when a test says so, as in a cluster. */
  function silentWatches(): { requests: StoreWatch[]; asked: number[] } {
    const [requests, asked]: [StoreWatch[], number[]] = [[], []];
    store.watch = (request) => {
      const at = requests.push(request) - 1;
      const askProgress = (): void => void asked.push(at);
      return { opened: Promise.resolve(store.revision), askProgress, close: () => undefined };
    };
    return { requests, asked };
  }

  it('asks the store for progress at once, instead of waiting for its next report', async () => {
    const { requests, asked } = silentWatches();
    await send({ createRequest: { key } });
    await put('x');
    await send({ progressRequest: {} });
    expect([asked, responses.length]).toEqual([[0], 1]);
    requests[0]?.onProgress?.(1);
    expect(responses[1]).toMatchObject({ watchId: -1n, header: { revision: 1n } });
  });

  it('reports no progress that is behind an event of the same watch', async () => {
    const { requests } = silentWatches();
    await send({ createRequest: { key } });
    await send({ createRequest: { key: rangeEnd } });
    await put('x');
    await send({ progressRequest: {} });
    const kv = { key: 'k', value: '', createRevision: 2, modRevision: 2, version: 1 };
    requests[0]?.onEvents([{ revision: 2, at: 0, events: [{ type: 'put', kv }] }]);
    requests[1]?.onProgress?.(1);
    expect(responses.slice(3)).toMatchObject([
      { watchId: 0n, header: { revision: 2n } },
      { watchId: 1n, header: { revision: 1n } },
    ]);
  });

  it('reports no progress beyond the store for a watch that starts in the future', async () => {
    await put('x');
    await send({ createRequest: { key, startRevision: 100n } });
    await send({ progressRequest: {} });
    expect(responses.at(-1)).toMatchObject({ watchId: -1n, header: { revision: 1n } });
  });

  it('splits a large revision if the client wants fragments', async () => {
    await send({ createRequest: { key, rangeEnd, fragment: true } });
    const value = 'x'.repeat(400_000);
    const success = Array.from({ length: 12 }, (_, at) => ({
      type: 'put' as const,
      key: `k${at}`,
      value,
    }));
    await store.txn({ success });
    await settled();
    const chunks = responses.slice(1).map(({ events, fragment }) => [events.length, fragment]);
    expect(chunks).toEqual([
      [5, true],
      [5, true],
      [2, false],
    ]);
  });
});
