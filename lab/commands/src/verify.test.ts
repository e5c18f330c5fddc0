// The lines that `skein verify` accepts as measurements, and the checks that it runs.

import { describe, expect, it } from '@jest/globals';
import { figuresIn, proofsOf } from './verify';

describe('verify', () => {
  it('runs all checks unless some are selected, and refuses unknown ones', () => {
    expect(proofsOf(undefined)).toContain('faults');
    expect(proofsOf(['disks', 'faults'])).toEqual(['faults', 'disks']);
    expect(() => proofsOf(['luck'])).toThrow("Check 'luck' not found");
  });

  it('accepts only lines with measurements of a test', () => {
    expect(figuresIn('{"figures":"growth","wal":5}')).toEqual({ figures: 'growth', wal: 5 });
    expect(figuresIn('{"level":"info"}')).toBeUndefined();
    expect(figuresIn('PASS system')).toBeUndefined();
  });
});
