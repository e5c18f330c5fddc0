// Events from a revision on, compaction, snapshots and the format of commands.

import { describe, expect, it } from '@jest/globals';
import { decodeCommand, encodeCommandOf } from './command';
import { LeaseDeadlines } from './lease-deadlines';
import { type EventFilter } from './history';
import { spanOf } from './span';
import { bytesOf, copyOf } from '../test/fixture';
import { createStore, type Store } from './store';
import { type StoreCommand, type StoreRequest } from './types';

function filled(): { store: Store; ask: (request: StoreRequest) => unknown } {
  const store = createStore();
  let logIndex = 0;
  const ask = (request: StoreRequest) =>
    store.apply((logIndex += 1), { at: 100 + logIndex, requests: [request] })[0];
  ask({ type: 'put', key: 'a', value: '1' });
  ask({ type: 'put', key: 'b', value: '1' });
  ask({ type: 'put', key: 'a', value: '2' });
  ask({ type: 'delete', key: 'b' });
  ask({ type: 'put', key: 'c', value: '1' });
  return { store, ask };
}

describe('events since a revision', () => {
  it('returns each revision once, in order, with the replaced values', () => {
    const { store } = filled();
    const slice = store.eventsSince({ from: 2, previous: true });
    expect(slice).toMatchObject({
      reply: {
        through: 5,
        revisions: [
          { revision: 2, at: 102, events: [{ type: 'put', kv: { key: 'b' } }] },
          { revision: 3, events: [{ kv: { value: '2' }, previous: { value: '1' } }] },
          {
            revision: 4,
            events: [{ type: 'delete', kv: { key: 'b', version: 0, modRevision: 4 } }],
          },
          { revision: 5, events: [{ kv: { key: 'c' } }] },
        ],
      },
    });
  });

  it('skips revisions without a key of the span, and returns how far it has read', () => {
    const { store } = filled();
    const span = spanOf({ key: 'b' });
    expect(store.eventsSince({ from: 3, span, limit: 1 })).toEqual({
      ok: true,
      reply: { through: 3, revisions: [] },
    });
    expect(store.eventsSince({ from: 6, span })).toEqual({
      ok: true,
      reply: { through: 5, revisions: [] },
    });
  });
});

describe('events for a watch', () => {
  it('omit the filtered kinds', () => {
    const { store } = filled();
    const kinds = (filters: EventFilter[]) => {
      const slice = store.eventsSince({ from: 1, filters });
      if (!slice.ok) throw new Error('refused');
      expect(slice.reply.through).toBe(5);
      return slice.reply.revisions.flatMap(({ events }) => events.map(({ type }) => type));
    };
    expect(kinds(['noput'])).toEqual(['delete']);
    expect(kinds(['nodelete'])).toEqual(['put', 'put', 'put', 'put']);
    expect(kinds(['noput', 'nodelete'])).toEqual([]);
  });

  it('start at the requested revision if that is in the future', () => {
    const { store, ask } = filled();
    expect(store.eventsSince({ from: 8 })).toEqual({
      ok: true,
      reply: { through: 7, revisions: [] },
    });
    for (const value of ['6', '7', '8']) ask({ type: 'put', key: 'a', value });
    expect(store.eventsSince({ from: 8 })).toMatchObject({
      reply: { through: 8, revisions: [{ revision: 8, events: [{ kv: { value: '8' } }] }] },
    });
  });

  it('begin after the compacted revision, with the previous values', () => {
    const { store, ask } = filled();
    ask({ type: 'put', key: 'b', value: '2' });
    ask({ type: 'delete', key: 'a' });
    ask({ type: 'compact', revision: 4 });
    for (const each of [store, copyOf(store)]) {
      each.sweep(1_000);
      expect(each.eventsSince({ from: 4 })).toMatchObject({ ok: false });
      const slice = each.eventsSince({ from: 5, previous: true });
      if (!slice.ok) throw new Error('refused');
      const events = slice.reply.revisions.map((entry) => entry.events[0]);
      expect(events).toMatchObject([
        { type: 'put', kv: { key: 'c' } },
        { type: 'put', kv: { key: 'b', version: 1, createRevision: 6 } },
        { type: 'delete', kv: { key: 'a' }, previous: { value: '2', modRevision: 3 } },
      ]);
      expect(events[1]).not.toHaveProperty('previous');
    }
  });

  it('are neither lost nor repeated after a restore from a snapshot', () => {
    const { store, ask } = filled();
    const copy = copyOf(store);
    ask({ type: 'put', key: 'a', value: '9' });
    copy.apply(6, { at: 106, requests: [{ type: 'put', key: 'a', value: '9' }] });
    for (let from = 1; from <= 7; from += 1) {
      expect(copy.eventsSince({ from, previous: true })).toEqual(
        store.eventsSince({ from, previous: true }),
      );
    }
  });
});

describe('compaction', () => {
  it('keeps what a read at the compacted revision needs, and refuses earlier revisions', () => {
    const { store, ask } = filled();
    ask({ type: 'compact', revision: 4 });
    expect(store.status).toMatchObject({ compactRevision: 4, historyLength: 1 });
    expect(store.range({ key: '', prefix: true, revision: 4 })).toMatchObject({
      reply: { kvs: [{ key: 'a', value: '2', createRevision: 1 }] },
    });
    expect(store.range({ key: 'a', revision: 3 })).toMatchObject({
      refusal: { code: 'revision_compacted' },
    });
    expect(store.eventsSince({ from: 4 })).toMatchObject({
      refusal: { code: 'revision_compacted', facts: { compactRevision: 4 } },
    });
    expect(store.eventsSince({ from: 5 })).toMatchObject({
      reply: { revisions: [{ revision: 5 }] },
    });
  });
});

describe('snapshot', () => {
  it('restores a store that equals the original and continues the same way', () => {
    const { store, ask } = filled();
    ask({ type: 'grantLease', ttlMs: 1_000, once: { client: 'c', sequence: 1 } });
    ask({ type: 'put', key: 'd', value: '1', lease: 'lease-1' });
    ask({ type: 'compact', revision: 3 });
    const copy = copyOf(store);
    expect(bytesOf(copy)).toEqual(bytesOf(store));
    expect(copy.status).toEqual(store.status);
    const next: StoreCommand = {
      at: 1,
      requests: [
        { type: 'grantLease', ttlMs: 1_000, once: { client: 'c', sequence: 1 } },
        { type: 'revokeLease', lease: 'lease-1' },
        { type: 'put', key: 'a', value: '3', previous: true },
      ],
    };
    const index = store.appliedIndex + 1;
    expect(copy.apply(index, next)).toEqual(store.apply(index, next));
    expect(bytesOf(copy)).toEqual(bytesOf(store));
  });

  it('has a different hash after any change', () => {
    const { store, ask } = filled();
    const before = store.status.stateHash;
    ask({ type: 'put', key: 'a', value: '2' });
    expect(store.status.stateHash).not.toBe(before);
  });
});

describe('command', () => {
  const command: StoreCommand = {
    at: 7,
    requests: [{ type: 'put', key: 'ключ', value: '\u0000é😀' }],
  };

  const encode = () =>
    encodeCommandOf(
      command.at,
      command.requests.map((each) => JSON.stringify(each)),
    );

  it('is decoded to what was encoded', () => {
    expect(decodeCommand(encode())).toEqual(command);
  });

  it('is refused if this release does not know its version', () => {
    const bytes = encode();
    bytes[0] = 2;
    expect(() => decodeCommand(bytes)).toThrow('version 2');
  });
});

describe('lease deadlines', () => {
  it('expire once, unless the lease is renewed in time', () => {
    const deadlines = new LeaseDeadlines();
    deadlines.restart([{ lease: 'a', grant: 1, ttlMs: 100 }], 0);
    deadlines.granted({ lease: 'b', ttlMs: 100, grant: 1 }, 50);
    expect(deadlines.renew('a', 90)).toBe(100);
    expect(deadlines.takeExpired(150)).toEqual(['b']);
    expect(deadlines.takeExpired(150)).toEqual([]);
    expect(deadlines.remainingMs('a', 150)).toBe(40);
  });

  it('refuse a renewal while the end of the lease is proposed, and allow it if the proposal fails', () => {
    const deadlines = new LeaseDeadlines();
    deadlines.granted({ lease: 'a', ttlMs: 100, grant: 1 }, 0);
    expect(deadlines.takeExpired(100)).toEqual(['a']);
    expect(deadlines.renew('a', 101)).toBeUndefined();
    deadlines.endingFailed('a');
    expect(deadlines.renew('a', 101)).toBe(100);
  });

  it('are restarted with the full time when a replica becomes leader', () => {
    const deadlines = new LeaseDeadlines();
    deadlines.granted({ lease: 'a', ttlMs: 100, grant: 1 }, 0);
    deadlines.restart([{ lease: 'a', grant: 1, ttlMs: 100 }], 99);
    expect(deadlines.takeExpired(198)).toEqual([]);
    expect(deadlines.takeExpired(199)).toEqual(['a']);
  });
});
