import { describe, expect, it } from '@jest/globals';
import { OpenParts } from './open-parts';

describe('open parts', () => {
  it('returns the latest part that has not ended, in any order of ending', () => {
    const parts = new OpenParts<string>();
    const leaveOuter = parts.enter(['a', 'b'], 'outer');
    const leaveInner = parts.enter(['a'], 'inner');
    expect([parts.at('a'), parts.at('b'), parts.at('c')]).toEqual(['inner', 'outer', undefined]);
    leaveOuter();
    expect([parts.at('a'), parts.at('b')]).toEqual(['inner', undefined]);
    leaveInner();
    expect(parts.at('a')).toBeUndefined();
  });

  it('stores nothing for requests that have ended', () => {
    const parts = new OpenParts<object>();
    const leave = [1, 2, 3].map((n) => parts.enter([`r${n}`, 'all'], {}));
    expect(parts.size).toBe(4);
    for (const each of leave) each();
    expect(parts.size).toBe(0);
  });
});
