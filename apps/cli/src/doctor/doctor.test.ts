import { describe, expect, it } from '@jest/globals';
import { alarmFinding } from './doctor';

describe('alarmFinding', () => {
  it('fails for a full store, with instructions', () => {
    const { check, state, detail, remedy } = alarmFinding(
      { alarm: 'nospace', at: 1 },
      { bytes: 3 * 2 ** 20, quotaBytes: 2 ** 21 },
    );
    expect({ check, state }).toEqual({ check: 'alarm nospace', state: 'broken' });
    expect(detail).toContain('raise the quota');
    expect(remedy).toMatchObject([
      { command: 'skein cluster quota 6MiB' },
      { command: 'skein cluster alarms clear nospace' },
    ]);
  });

  it('reports the replica whose state differs', () => {
    const { state, detail } = alarmFinding({ alarm: 'corrupt', replica: 'm2', at: 1 });
    expect(state).toBe('broken');
    expect(detail).toMatch(/^the state of m2 .*clear corrupt --replica m2$/);
  });
});
