import { describe, expect, it } from '@jest/globals';
import { breakText, failedTest } from './sabotage';

describe('sabotage', () => {
  it('changes a text only if it occurs exactly once', () => {
    const change = { find: 'a > b', replace: 'a >= b' };
    expect(breakText('if (a > b) go();', change)).toBe('if (a >= b) go();');
    expect(breakText('nothing', change)).toBeUndefined();
    expect(breakText('a > b; a > b', change)).toBeUndefined();
  });

  it('inserts the replacement literally', () => {
    expect(breakText('x', { find: 'x', replace: '$&$1' })).toBe('$&$1');
  });

  it('reports the failed test', () => {
    const output =
      'FAIL fast libs/consensus/raft/x.test.ts\n  ● follower › votes once\n\n    expect(…)';
    expect(failedTest(output)).toBe('follower › votes once');
    expect(failedTest('FAIL fast libs/consensus/raft/x.test.ts')).toBe(
      'FAIL fast libs/consensus/raft/x.test.ts',
    );
  });
});
