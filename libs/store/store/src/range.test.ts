// Reading spans: order, bounds, limits and reply size. Also compares the sorted set of keys with a simple list.

import { beforeEach, describe, expect, it, jest } from '@jest/globals';
import * as fc from 'fast-check';
import { Asker } from '../test/fixture';
import { KeyIndex } from './key-index';
import { jsonBytes, maxReplyBytes } from './reply-size';
import { SortedKeys } from './sorted-keys';
import { type RangeReply, type RangeRequest } from './types';

let asker: Asker;

beforeEach(() => {
  asker = new Asker();
});

function reply(request: RangeRequest): RangeReply {
  const outcome = asker.store.range(request);
  if (!outcome.ok) throw new Error(outcome.refusal.code);
  return outcome.reply;
}

const keysOf = (request: Omit<RangeRequest, 'key'>) =>
  reply({ key: 'k/', prefix: true, ...request }).kvs.map(({ key }) => key.slice(2));

describe('order and bounds of a range', () => {
  // create revisions a1 b2 c3, mod revisions a5 b2 c4, versions a2 b1 c2, values a=m b=z c=m
  beforeEach(() => {
    asker.put('k/a', 'x');
    asker.put('k/b', 'z');
    asker.put('k/c', 'y');
    asker.put('k/c', 'm');
    asker.put('k/a', 'm');
  });

  it.each([
    ['key', 'ascending', 'a b c'],
    ['key', 'descending', 'c b a'],
    ['version', 'ascending', 'b a c'],
    ['version', 'descending', 'a c b'],
    ['createRevision', 'ascending', 'a b c'],
    ['createRevision', 'descending', 'c b a'],
    ['modRevision', 'ascending', 'b c a'],
    ['modRevision', 'descending', 'a c b'],
    ['value', 'ascending', 'a c b'],
    ['value', 'descending', 'b a c'],
  ] as const)('by %s, %s: %s', (by, order, expected) => {
    expect(keysOf({ sort: { by, order } }).join(' ')).toBe(expected);
  });

  it('sorts before it applies the limit', () => {
    const sort = { by: 'modRevision', order: 'descending' } as const;
    expect(keysOf({ sort, limit: 2 })).toEqual(['a', 'c']);
    expect(reply({ key: 'k/', prefix: true, sort, limit: 2 })).toMatchObject({
      count: 3,
      more: true,
    });
    expect(reply({ key: 'k/', prefix: true, sort, limit: 3 }).more).toBe(false);
  });

  it('sorts by value even if only keys are requested', () => {
    const sort = { by: 'value', order: 'descending' } as const;
    expect(keysOf({ sort, keysOnly: true })).toEqual(['b', 'a', 'c']);
    expect(asker.read({ key: 'k/', prefix: true, sort, keysOnly: true })[0]).toBe('k/b=');
  });

  it.each([
    [{ minModRevision: 4 }, 'a c'],
    [{ maxModRevision: 4 }, 'b c'],
    [{ minModRevision: 3, maxModRevision: 4 }, 'c'],
    [{ minCreateRevision: 2 }, 'b c'],
    [{ maxCreateRevision: 1 }, 'a'],
    [{ minModRevision: 0, maxModRevision: 0 }, 'a b c'],
    [{ minModRevision: 9 }, ''],
  ])('selects by %j: %s', (bounds, expected) => {
    expect(keysOf(bounds).join(' ')).toBe(expected);
    expect(reply({ key: 'k/', prefix: true, ...bounds }).count).toBe(3);
  });

  it('applies the limit after the bounds', () => {
    expect(reply({ key: 'k/', prefix: true, minModRevision: 4, limit: 2 })).toMatchObject({
      kvs: [{ key: 'k/a' }, { key: 'k/c' }],
      more: false,
    });
  });

  it('sorts by the values at the requested revision', () => {
    const sort = { by: 'value', order: 'ascending' } as const;
    expect(keysOf({ sort, revision: 3 })).toEqual(['a', 'c', 'b']);
    expect(keysOf({ descending: true, revision: 2 })).toEqual(['b', 'a']);
  });
});

describe('pages of a range', () => {
  const span = { key: 'k/', rangeEnd: 'k0' };

  it('show one revision and the number of remaining keys, despite concurrent writes', () => {
    for (let at = 0; at < 40; at += 1) asker.put(`k/${at + 10}`);
    const { revision } = asker.store;
    const seen: string[] = [];
    for (let key = 'k/', more = true; more; key = `${seen.at(-1)}\0`) {
      const page = reply({ ...span, key, revision, limit: 7 });
      expect(page.count).toBe(40 - seen.length);
      seen.push(...page.kvs.map((kv) => kv.key));
      ({ more } = page);
      asker.put(`k/${seen.length}x`);
      asker.done({ type: 'delete', key: seen.at(-1) ?? '' });
    }
    expect(seen).toHaveLength(40);
  });

  it('share one count of the remaining keys', () => {
    for (let at = 0; at < 40; at += 1) asker.put(`k/${at + 10}`);
    const { revision } = asker.store;
    const counts = jest.spyOn(KeyIndex.prototype, 'scan');
    let pages = 0;
    for (let key = 'k/', more = true; more; pages += 1) {
      const page = reply({ ...span, key, revision, limit: 4 });
      key = `${page.kvs.at(-1)?.key}\0`;
      ({ more } = page);
    }
    expect(counts).toHaveBeenCalledTimes(pages + 1);
    counts.mockRestore();
  });
});

describe('size limit of a reply', () => {
  it('ends a range early and sets `more`', () => {
    for (let key = 0; key < 20; key += 1) asker.put(`k/${key + 10}`, 'v'.repeat(100_000));
    const { kvs, count, more } = reply({ key: 'k/', prefix: true });
    expect({ count, more }).toEqual({ count: 20, more: true });
    expect(JSON.stringify(kvs).length).toBeLessThanOrEqual(maxReplyBytes);
    expect(kvs).toHaveLength(7);
    expect(reply({ key: 'k/', prefix: true, keysOnly: true }).kvs).toHaveLength(20);
  });

  it('always returns at least one key, however large', () => {
    asker.put('huge', '\u0001'.repeat(512 * 1024));
    asker.put('huger', 'x');
    expect(reply({ key: 'hug', prefix: true })).toMatchObject({
      kvs: [{ key: 'huge' }],
      more: true,
    });
  });

  it('never underestimates the size of a text', async () => {
    const units = fc.string({ unit: fc.nat(0xffff).map((unit) => String.fromCharCode(unit)) });
    const holds = fc.property(fc.oneof(units, fc.string({ unit: 'binary' })), (text) => {
      const bytes = new TextEncoder().encode(JSON.stringify(text)).length - 2;
      expect(jsonBytes(text)).toBeGreaterThanOrEqual(bytes);
    });
    await fc.assert(holds, { numRuns: 300 });
  });
});

describe('key index', () => {
  it('removes a key completely once its deletion is compacted', () => {
    const index = new KeyIndex();
    const kv = { key: 'a', value: '', createRevision: 1, modRevision: 1, version: 1 };
    index.add(kv, undefined);
    index.add({ ...kv, createRevision: 0, modRevision: 2, version: 0 }, index.find('a'));
    index.trim('a', 1);
    expect(index.find('a')).toHaveLength(2);
    index.trim('a', 2);
    expect(index.find('a')).toBeUndefined();
    index.add({ ...kv, modRevision: 3 }, undefined);
    expect(index.size).toBe(1);
  });
});

describe('set of keys', () => {
  it('behaves like a sorted list', async () => {
    const run = fc.property(fc.nat(), fc.nat(3_000), fc.nat(3_000), (seed, one, other) => {
      const keys = new SortedKeys();
      const model = new Set<string>();
      // Generated from a seed, because shrinking a list of thousands takes minutes.
      for (let draw = seed, count = 0; count < 3_000; count += 1) {
        draw = (Math.imul(draw, 1_103_515_245) + 12_345) & 0x7fffffff;
        const key = String((draw >> 8) % 3_000);
        if (model.has(key)) keys.remove(key);
        else keys.add(key);
        if (!model.delete(key)) model.add(key);
      }
      const [from, end] = [String(one), String(other)];
      const expected = [...model].sort().filter((key) => key >= from && key < end);
      const there: string[] = [];
      const back: string[] = [];
      keys.scan(from, end, (key) => there.push(key) < 0);
      keys.scanBack(from, end, (key) => back.push(key) < 0);
      expect(there).toEqual(expected);
      expect(back.reverse()).toEqual(expected);
      expect(keys.count(from, end)).toBe(expected.length);
      expect(keys.count('', undefined)).toBe(model.size);
      expect(keys.count(from, undefined)).toBe([...model].filter((key) => key >= from).length);
    });
    await fc.assert(run, { numRuns: 30 });
  });
});
