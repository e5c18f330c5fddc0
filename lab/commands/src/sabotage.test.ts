import { describe, expect, it } from '@jest/globals';
import { breakText, failedTest, groupsOf, isInvalidCode, onlyHangs } from './sabotage';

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

  it('groups the entries by their tests, with the slow groups first', () => {
    const change = { file: 'a.ts', find: 'a', replace: 'b', rule: '', list: 'all' };
    const groups = groupsOf([
      { ...change, id: 'single', caughtBy: 'libs/a.test.ts' },
      { ...change, id: 'first', caughtBy: 'libs/b.test.ts' },
      { ...change, id: 'system', caughtBy: 'test/c.test.ts' },
      { ...change, id: 'second', caughtBy: ['libs/b.test.ts'] },
    ]);
    const ids = groups.map(({ entries }) => entries.map(({ id }) => id));
    expect(ids).toEqual([['system'], ['first', 'second'], ['single']]);
  });

  const timedOut = '  ● waits\n\n    thrown: "Exceeded timeout of 20000 ms for a test.\n';
  const failed = '  ● votes once\n\n    expect(received).toBe(expected)\n';
  it.each([
    ['was ended at the limit without a failure', null, '', true],
    ["has only reached Jest's own limit", 1, timedOut, true],
    ['has also failed an assertion', 1, timedOut + failed, false],
    ['has failed before it was ended', null, failed, false],
  ])('tells whether a run that %s only hangs', (_title, code, output, hangs) => {
    expect(onlyHangs({ code, output })).toBe(hangs);
  });

  it.each([
    ['  ● Test suite failed to run\n\n    Caused by:\n        Syntax Error\n', true],
    ['  ● votes once\n\n    ReferenceError: voter is not defined\n', true],
    [failed, false],
  ])('tells whether %j comes from invalid code', (output, isInvalid) => {
    expect(isInvalidCode(output)).toBe(isInvalid);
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
