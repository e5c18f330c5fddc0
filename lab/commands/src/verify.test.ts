// The lines that `skein verify` accepts as measurements, and the checks that it runs.

import { describe, expect, it } from '@jest/globals';
import { chosenTrials } from './trials';
import { figuresIn, proofsOf } from './verify';

describe('verify', () => {
  it('runs all checks unless some are selected, and refuses unknown ones', () => {
    expect(proofsOf(undefined)).toContain('faults');
    expect(proofsOf(['disks', 'faults'])).toEqual(['faults', 'disks']);
    expect(() => proofsOf(['luck'])).toThrow("Check 'luck' not found");
  });

  it('runs an optional trial only if it is named, and refuses unknown ones', () => {
    const names = (choices: object) => chosenTrials(choices).map(({ name }) => name);
    const usual = names({});
    expect(usual).not.toContain('sabotage');
    expect(names({ skip: ['tests'] })).toEqual(usual.toSpliced(usual.indexOf('tests'), 1));
    expect(names({ only: ['sabotage', 'policy'] })).toEqual(['policy', 'sabotage']);
    expect(() => names({ skip: ['luck'] })).toThrow("Trial 'luck' not found: the trials are sim");
  });

  it('accepts only lines with measurements of a test', () => {
    expect(figuresIn('{"figures":"growth","wal":5}')).toEqual({ figures: 'growth', wal: 5 });
    expect(figuresIn('{"level":"info"}')).toBeUndefined();
    expect(figuresIn('PASS system')).toBeUndefined();
  });
});
