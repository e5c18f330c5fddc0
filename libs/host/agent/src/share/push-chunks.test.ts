import { describe, expect, it } from '@jest/globals';
import type { ShareDelta } from '@skein/contracts';
import { PushChunks, type ProgramRequest } from './share-intake';

const host = (id: string) => ({ id, vtep: '192.0.2.1', live: true });
const delta = (put: string, removed: string): ShareDelta => ({
  put: { hosts: [host(put)], networks: [], endpoints: [] },
  removed: { hosts: [removed], networks: [], endpoints: [] },
});
type Chunk = Extract<ProgramRequest, { kind: 'part' }>;
const chunk = (at: number, more: Partial<Chunk> = {}): Chunk => ({
  kind: 'part',
  fencing: 3,
  revision: 7,
  digest: 'd',
  part: at,
  parts: 3,
  delta: delta(`h${at}`, `x${at}`),
  ...more,
});
const whole = {
  kind: 'snapshot',
  fencing: 3,
  revision: 7,
  digest: 'd',
  share: { hosts: [host('h1'), host('h2'), host('h3')], networks: [], endpoints: [] },
};

describe('push in chunks', () => {
  it('is complete when its last chunk has arrived', () => {
    const chunks = new PushChunks();
    expect([1, 2, 3].map((at) => chunks.take(chunk(at)))).toEqual([1, 2, whole]);
  });

  it('is a delta if it has a base', () => {
    const chunks = new PushChunks();
    const all = [1, 2, 3].map((at) => chunks.take(chunk(at, { base: 5 })));
    expect(all.at(-1)).toMatchObject({
      kind: 'delta',
      base: 5,
      delta: { put: whole.share, removed: { hosts: ['x1', 'x2', 'x3'] } },
    });
  });

  it('asks for a missing chunk, and ignores a repeated one', () => {
    const chunks = new PushChunks();
    const sent = [2, 1, 1, 3, 2, 3, 3, 1];
    expect(sent.map((at) => chunks.take(chunk(at)))).toEqual([0, 1, 1, 1, 2, whole, whole, 3]);
  });

  it('is replaced by a newer push, but not by an older one', () => {
    const chunks = new PushChunks();
    chunks.take(chunk(1));
    expect(chunks.take(chunk(1, { revision: 8 }))).toBe(1);
    expect(chunks.take(chunk(2))).toBeNull();
    expect(chunks.take(chunk(2, { revision: 9, fencing: 2 }))).toBeNull();
    expect(chunks.take(chunk(2, { revision: 8 }))).toBe(2);
    expect(chunks.take(chunk(1, { revision: 6, fencing: 4 }))).toBe(1);
  });
});
