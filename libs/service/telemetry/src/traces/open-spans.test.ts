import { describe, expect, it } from '@jest/globals';
import { OpenSpans } from './open-spans';

describe('open spans', () => {
  it('returns the latest span that has not ended, in any order of ending', () => {
    const spans = new OpenSpans<string>();
    const leaveOuter = spans.enter(['a', 'b'], 'outer');
    const leaveInner = spans.enter(['a'], 'inner');
    expect([spans.at('a'), spans.at('b'), spans.at('c')]).toEqual(['inner', 'outer', undefined]);
    leaveOuter();
    expect([spans.at('a'), spans.at('b')]).toEqual(['inner', undefined]);
    leaveInner();
    expect(spans.at('a')).toBeUndefined();
  });

  it('stores nothing for requests that have ended', () => {
    const spans = new OpenSpans<object>();
    const leave = [1, 2, 3].map((n) => spans.enter([`r${n}`, 'all'], {}));
    expect(spans.size).toBe(4);
    for (const each of leave) each();
    expect(spans.size).toBe(0);
  });
});
