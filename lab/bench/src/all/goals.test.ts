import { describe, expect, it } from '@jest/globals';
import { rowsOf, type FigureRow, type Sample } from '../figure';
import { goalRows } from './goals';

const puts = (skein: Sample[], peer: Sample[]): FigureRow[] =>
  rowsOf({ figure: 'puts-1', title: '' }, [{ name: 'p50', unit: 'ms' }], { skein, peer });

describe('goalRows', () => {
  it.each([
    [1, 0.5, true],
    [3, 1.5, false],
  ])('judges %d ms beside 2 ms of the peer', (p50, ratio, met) => {
    const [row] = goalRows('store', { rows: puts([{ p50 }], [{ p50: 2 }]) });
    expect(row).toMatchObject({ ratio, met, goal: '≤ 1×', notMeasured: null });
  });

  it("keeps Skein's figure and gives the reason if the peer is missing", () => {
    const [row] = goalRows('store', { rows: puts([{ p50: 1 }], []), reason: 'etcd not found' });
    expect(row).toMatchObject({ skein: { median: 1 }, met: null, notMeasured: 'etcd not found' });
  });

  it('has a row for each goal of a group that could not run', () => {
    const missing = { skein: null, met: null, notMeasured: 'needs root' };
    const rows = goalRows('runtimes', { rows: [], reason: 'needs root' });
    expect(rows).toMatchObject([missing, missing, missing, missing]);
  });
});
