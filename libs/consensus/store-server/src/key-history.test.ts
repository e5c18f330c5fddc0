// How much history fits into one reply, and how a revision that is larger than a reply is read.

import { describe, expect, it } from '@jest/globals';
import { jsonBytes } from '@skein/contracts';
import { createStore, maxReplyBytes, type StoreRequest } from '@skein/store';
import { historyOf } from './key-history';

const store = createStore();
const write = (request: StoreRequest): void => {
  const index = store.status.appliedIndex + 1;
  store.apply(index, { at: index, requests: [request] });
};
const manyPuts = Array.from({ length: 1_500 }, (_, n) => ({
  type: 'put' as const,
  key: `b/${n}`,
  value: '"é'.repeat(300),
}));
write({ type: 'put', key: 'a', value: '1' });
write({ type: 'txn', compare: [], success: manyPuts, failure: [] });
write({ type: 'put', key: 'a', value: '2' });

const all = { key: '', prefix: true };

describe('the history of keys', () => {
  it('ends before a revision that does not fit', () => {
    const { revisions, nextRevision } = historyOf(store, all);
    expect(revisions.map(({ revision }) => revision)).toEqual([1]);
    expect(nextRevision).toBe(2);
  });

  it('refuses a revision larger than a reply, and names the field that splits it', () => {
    expect(() => historyOf(store, { ...all, fromRevision: 2 })).toThrow(
      expect.objectContaining({ code: 'payload_too_large', field: 'fromEvent' }),
    );
  });

  it('returns such a revision in several parts', () => {
    const keys: string[] = [];
    let [fromRevision, fromEvent, parts]: [number, number | undefined, number] = [2, 0, 0];
    while (fromEvent !== undefined) {
      const reply = historyOf(store, { ...all, fromRevision, fromEvent, limit: 1 });
      expect(jsonBytes(reply)).toBeLessThan(maxReplyBytes + 1_024);
      keys.push(...(reply.revisions[0]?.events.map(({ kv }) => kv.key) ?? []));
      fromRevision = reply.nextRevision ?? 0;
      fromEvent = reply.nextEvent;
      parts += 1;
    }
    expect(keys).toEqual(manyPuts.map(({ key }) => key));
    expect(parts).toBeGreaterThan(1);
    expect(fromRevision).toBe(3);
  });
});
