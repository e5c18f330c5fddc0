// The formulas against the published table of memberlist's LAN and WAN defaults.

import { describe, expect, it } from '@jest/globals';
import { swimConfig, type SwimPreset } from './config';
import {
  minSuspicionMs,
  pushPullPeriodMs,
  retransmitLimit,
  suspicionTimeoutMs,
  wantedConfirmations,
} from './formulas';

function minimum(preset: SwimPreset, memberCount: number): number {
  const { suspicionMultiplier: multiplier, probeIntervalMs } = swimConfig(preset);
  return minSuspicionMs({ multiplier, memberCount, probeIntervalMs });
}

describe('formulas', () => {
  it.each([
    { members: 3, minLan: 4.0, sends: 4, pushPull: 30, minWan: 30 },
    { members: 9, minLan: 4.0, sends: 4, pushPull: 30, minWan: 30 },
    { members: 32, minLan: 6.0, sends: 8, pushPull: 30, minWan: 45 },
    { members: 100, minLan: 8.0, sends: 12, pushPull: 90, minWan: 60 },
    { members: 1_000, minLan: 12.0, sends: 16, pushPull: 180, minWan: 90 },
    { members: 10_000, minLan: 16.0, sends: 20, pushPull: 300, minWan: 120 },
  ])('give the published values for $members members', (row) => {
    expect(minimum('lan', row.members) / 1_000).toBeCloseTo(row.minLan, 1);
    expect(minimum('wan', row.members) / 1_000).toBeCloseTo(row.minWan, 0);
    expect(retransmitLimit(4, row.members)).toBe(row.sends);
    expect(pushPullPeriodMs(30_000, row.members)).toBe(row.pushPull * 1_000);
  });

  it('shorten the suspicion timeout with the logarithm of the confirmations', () => {
    const timeouts = [0, 1, 2, 3, 4].map((confirmations) =>
      Math.round(suspicionTimeoutMs({ minMs: 4_000, maxMs: 24_000, confirmations, wanted: 3 })),
    );
    expect(timeouts).toEqual([24_000, 14_000, 8_150, 4_000, 4_000]);
  });

  it('require no confirmation if there are too few members for it', () => {
    expect([3, 4, 5, 100].map((members) => wantedConfirmations(3, members))).toEqual([0, 0, 3, 3]);
    expect(suspicionTimeoutMs({ minMs: 4_000, maxMs: 24_000, confirmations: 0, wanted: 0 })).toBe(
      4_000,
    );
  });
});

describe('presets', () => {
  it('leave enough time for a nack within the probe interval', () => {
    for (const preset of ['lan', 'wan', 'local'] as const) {
      const { probeTimeoutMs, probeIntervalMs } = swimConfig(preset);
      expect(probeTimeoutMs * 1.8).toBeLessThan(probeIntervalMs);
    }
  });

  it.each(['lan', 'wan', 'local'] as const)('have usable values in %s', (preset) => {
    const config = swimConfig(preset);
    const numbers = Object.values(config).filter((value) => typeof value === 'number');
    expect(Math.min(...numbers)).toBeGreaterThanOrEqual(1);
    expect(config.packetBytes).toBeGreaterThanOrEqual(1_000);
    expect(config.packetBytes).toBeLessThanOrEqual(65_000);
  });

  it('declare a killed one of three members on one machine dead within three seconds', () => {
    const { probeIntervalMs } = swimConfig('local');
    expect(minimum('local', 3) + 4 * probeIntervalMs).toBeLessThan(3_000);
  });
});
