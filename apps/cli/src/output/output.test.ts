import { describe, expect, it } from '@jest/globals';
import { SkeinError } from '@skein/errors';
import { trusted } from '@skein/machine';
import { failureText } from './failure';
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

  it('aligns wide characters and cells of several lines', () => {
    const rows = [
      ['東京都', 1],
      ['a\nb', 2],
    ];
    expect(plain(table(['name', 'n'], rows, undefined))).toBe('NAME    N\n東京都  1\na       2\nb');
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

describe('failureText', () => {
  it('contains the message, the field and a hint', () => {
    const error = new SkeinError('address_taken', '10.1.0.5 has a holder', {
      field: 'addresses.0',
      facts: { holder: 'e1', since: 0, faults: [{}] },
    });
    expect(plain(failureText(error, 'Ask for another one.')).split('\n')).toEqual([
      'error: 10.1.0.5 has a holder',
      '  code  address_taken',
      '  field addresses.0',
      '  holder e1',
      '  since 1970-01-01T00:00:00Z',
      '  hint  Ask for another one.',
    ]);
  });

  it('prefers the error’s own hint to that of its code', () => {
    const error = new SkeinError('unavailable', 'one runs already', { facts: { hint: 'End it.' } });
    const lines = plain(failureText(error, 'Look for what is missing.')).split('\n');
    expect(lines).toEqual(['error: one runs already', '  code  unavailable', '  hint  End it.']);
  });

  it('contains the innermost cause, unless the message does', () => {
    const inner = new Error('connect ECONNREFUSED', { cause: 'a socket' });
    const cause = new TypeError('fetch failed', { cause: inner });
    const error = (message: string) => new SkeinError('unavailable', message, { cause });
    const lines = (message: string) => plain(failureText(error(message), undefined)).split('\n');
    expect(lines('away')).toEqual([
      'error: away',
      '  code  unavailable',
      '  cause connect ECONNREFUSED',
    ]);
    expect(lines('away: connect ECONNREFUSED')).toHaveLength(2);
  });
});
