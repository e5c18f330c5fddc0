// What a replica with an empty directory does, depending on the reports of others.

import { describe, expect, it } from '@jest/globals';
import { originOf, originTimeoutMs, startAfter, type Origin } from './origin';

const three = ['r1', 'r2', 'r3'];

function after(
  said: Record<string, Origin>,
  { waitedMs = 0, voters = three }: { waitedMs?: number; voters?: readonly string[] } = {},
) {
  return startAfter({ id: 'r1', voters, heard: new Map(Object.entries(said)), waitedMs });
}

describe('a replica with an empty directory', () => {
  it('starts at once if every voter reports an empty disk', () => {
    expect(after({ r2: 'fresh', r3: 'fresh' })).toBe('begin');
    expect(after({}, { voters: ['r1'] })).toBe('begin');
  });

  it('starts with a majority only after waiting for the others', () => {
    expect(after({ r2: 'fresh' })).toBe('wait');
    expect(after({ r2: 'fresh' }, { waitedMs: originTimeoutMs })).toBe('begin');
  });

  it('never starts with less than a majority', () => {
    const waitedMs = 1_000 * originTimeoutMs;
    expect(after({}, { waitedMs })).toBe('wait');
    expect(after({ r9: 'fresh' }, { waitedMs })).toBe('wait');
    expect(after({ r2: 'fresh' }, { waitedMs, voters: ['r1', 'r2', 'r3', 'r4'] })).toBe('wait');
  });

  it('recovers if any replica reports an existing cluster, whatever the others report', () => {
    expect(after({ r2: 'fresh', r3: 'begun' })).toBe('recover');
    expect(after({ r2: 'fresh', r3: 'begun' }, { waitedMs: originTimeoutMs })).toBe('recover');
    expect(after({ r2: 'fresh', r3: 'fresh', r4: 'begun' })).toBe('recover');
  });
});

describe('a voter', () => {
  it('reports an empty disk only if it has no entries, has not voted and has lost nothing', () => {
    const fresh = { term: 0, lastIndex: 0, isRecovering: false };
    expect(originOf(fresh)).toBe('fresh');
    expect(originOf({ ...fresh, term: 1 })).toBe('begun');
    expect(originOf({ ...fresh, lastIndex: 1 })).toBe('begun');
    expect(originOf({ ...fresh, isRecovering: true })).toBe('begun');
  });
});
