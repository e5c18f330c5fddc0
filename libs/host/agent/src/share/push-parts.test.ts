import { describe, expect, it } from '@jest/globals';
import type { ShareDelta } from '@skein/contracts';
import { PushParts, type ProgramRequest } from './share-intake';

const host = (id: string) => ({ id, vtep: '192.0.2.1', live: true });
const delta = (put: string, removed: string): ShareDelta => ({
  put: { hosts: [host(put)], networks: [], endpoints: [] },
  removed: { hosts: [removed], networks: [], endpoints: [] },
});
type Part = Extract<ProgramRequest, { kind: 'part' }>;
const part = (at: number, more: Partial<Part> = {}): Part => ({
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

describe('push in parts', () => {
  it('is complete when its last part has arrived', () => {
    const parts = new PushParts();
    expect([1, 2, 3].map((at) => parts.take(part(at)))).toEqual([1, 2, whole]);
  });

  it('is a delta if it has a base', () => {
    const parts = new PushParts();
    const all = [1, 2, 3].map((at) => parts.take(part(at, { base: 5 })));
    expect(all.at(-1)).toMatchObject({
      kind: 'delta',
      base: 5,
      delta: { put: whole.share, removed: { hosts: ['x1', 'x2', 'x3'] } },
    });
  });

  it('asks for a missing part, and ignores a repeated one', () => {
    const parts = new PushParts();
    const sent = [2, 1, 1, 3, 2, 3, 3, 1];
    expect(sent.map((at) => parts.take(part(at)))).toEqual([0, 1, 1, 1, 2, whole, whole, 3]);
  });

  it('is replaced by a newer push, but not by an older one', () => {
    const parts = new PushParts();
    parts.take(part(1));
    expect(parts.take(part(1, { revision: 8 }))).toBe(1);
    expect(parts.take(part(2))).toBeNull();
    expect(parts.take(part(2, { revision: 9, fencing: 2 }))).toBeNull();
    expect(parts.take(part(2, { revision: 8 }))).toBe(2);
    expect(parts.take(part(1, { revision: 6, fencing: 4 }))).toBe(1);
  });
});
