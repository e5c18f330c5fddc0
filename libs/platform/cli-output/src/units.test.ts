import { SkeinError } from '@skein/errors';
import { describe, expect, it } from '@jest/globals';
import { all, counted, durationText, formatBytes, parseBytes, parseDuration } from './units';

describe('counted', () => {
  it('uses the plural except for one', () => {
    expect([0, 1, 2].map((n) => counted(n, 'key'))).toEqual(['0 keys', '1 key', '2 keys']);
    expect([1, 2].map((n) => counted(n, 'address', 'addresses'))).toEqual([
      '1 address',
      '2 addresses',
    ]);
  });
});

describe('all', () => {
  it('of none, one and several', () => {
    const text = (n: number) => all(n, { one: 'is healthy', many: 'are healthy' });
    expect([0, 1, 3].map(text)).toEqual([
      'there are none',
      'the only one is healthy',
      'all 3 are healthy',
    ]);
  });
});

describe('a duration', () => {
  it.each([
    ['30', 30_000],
    ['500ms', 500],
    ['500 MS', 500],
    ['12H', 43_200_000],
    [' "2d"\r\n', 172_800_000],
  ])('%j is parsed', (text, ms) => expect(parseDuration(text, 'ttl')).toBe(ms));

  it('that is invalid is refused with the accepted forms', () => {
    let message = '';
    try {
      parseDuration('soon', 'ttl');
    } catch (thrown) {
      message = SkeinError.from(thrown).message;
    }
    expect(message).toBe(
      "Invalid duration 'soon': expected a number with ms, s, m, h or d, such as 500ms, 30s or 12h; a plain number is in seconds",
    );
  });
});

it('writes a duration in the largest unit that is exact', () => {
  const texts = ['0d', '1500ms', '90s', '90m', '36h', '14d'];
  expect(texts.map((text) => durationText(parseDuration(text, 'ttl')))).toEqual(texts);
});

describe('a size', () => {
  it.each([
    ['512', 512, '512 B'],
    ['0.7k', 717, '717 B'],
    ['64KiB', 65_536, '64.0 KiB'],
    ['100.4 MB', 105_277_030, '100 MiB'],
    ['2g', 2 ** 31, '2.0 GiB'],
  ])('%j is parsed and shown', (text, size, shown) => {
    expect([parseBytes(text, 'quota'), formatBytes(size)]).toEqual([size, shown]);
  });

  it.each(['', '-1', '12 apples', '1pb'])('%j is refused', (text) => {
    expect(() => parseBytes(text, 'quota')).toThrow('Invalid size');
  });
});
