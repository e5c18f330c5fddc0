import { describe, expect, it } from '@jest/globals';
import { trusted } from '@skein/machine';
import { fields, fitWidths, table } from './table';

/** Removes colors. */
function plain(text: string): string {
  return text.replace(/\x1b\[[0-9;]*m/g, '');
}

describe('fitWidths', () => {
  it('does not change columns that fit', () => {
    expect(fitWidths([4, 10], 20)).toEqual([4, 10]);
    expect(fitWidths([4, 100], undefined)).toEqual([4, 100]);
  });

  it('narrows the widest column first', () => {
    expect(fitWidths([4, 30, 20], 40)).toEqual([4, 18, 18]);
  });

  it('keeps a minimum width for each column', () => {
    expect(fitWidths([4, 30, 30], 5)).toEqual([4, 6, 6]);
  });
});

describe('table', () => {
  it('aligns columns without borders', () => {
    const rows = [
      ['web', 4097],
      ['database', undefined],
    ];
    expect(plain(table(['name', 'vni'], rows, 80)).split('\n')).toEqual([
      'NAME      VNI',
      'web       4097',
      'database  -',
    ]);
  });

  it('aligns wide characters, and keeps a cell with a line feed in its row', () => {
    const rows = [
      ['東京都', 1],
      ['a\nb', 2],
    ];
    expect(plain(table(['name', 'n'], rows, undefined))).toBe('NAME    N\n東京都  1\na\\nb    2');
  });

  it.each([
    [trusted('\x1b[31mabcdefgh\x1b[39m'), trusted('\x1b[31mabcde\x1b[39m…')],
    ['東京都千代田区', '東京…'],
    ['😀😀😀😀', '😀😀…'],
  ])('truncates %j between characters, and ends its color', (cell, shown) => {
    expect(table(['a'], [[cell]], 8).split('\n')[1]).toBe(shown);
  });

  it('measures control characters as they are shown', () => {
    const [, ...rows] = table(
      ['a', 'b'],
      [
        ['\x1b[8m\t', 'x'],
        ['y', 'z'],
      ],
      undefined,
    ).split('\n');
    expect(rows).toEqual(['\\u001b[8m\\t  x', 'y            z']);
  });

  it('prints 150,000 rows', () => {
    const rows = Array.from({ length: 150_000 }, (_, at) => [at]);
    expect(table(['n'], rows, 80).endsWith('\n149998\n149999')).toBe(true);
  });

  it('truncates lines to the width of the terminal', () => {
    const shown = plain(table(['name', 'value'], [['k', 'x'.repeat(200)]], 40)).split('\n');
    expect(Math.max(...shown.map((line) => line.length))).toBeLessThanOrEqual(40);
    expect(shown[1]).toMatch(/x…$/);
  });
});

describe('fields', () => {
  it('begins a line for each item of a list, and none for a line feed', () => {
    expect(plain(fields([['keys', ['a\nttl   9', 'b']]]))).toBe('keys  a\\nttl   9\n      b');
  });

  it('omits undefined fields, and prints - for empty ones', () => {
    expect(
      plain(
        fields([
          ['name', 'web'],
          ['mtu', undefined],
          ['hosts', ''],
        ]),
      ),
    ).toBe('name   web\nhosts  -');
  });
});
