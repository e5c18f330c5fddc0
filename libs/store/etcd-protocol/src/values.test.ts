import { describe, expect, it } from '@jest/globals';
import { binaryPrefix, valueBytes, valueText } from './values';

const bytes = (latin1: string): Buffer => Buffer.from(latin1, 'latin1');

describe('values', () => {
  it.each([
    ['nothing', Buffer.alloc(0), ''],
    ['text', Buffer.from('grün 😀'), 'grün 😀'],
    ['a byte-order mark', bytes('\xef\xbb\xbfa'), '\ufeffa'],
    ['other bytes', bytes('\x00\xff'), `${binaryPrefix}AP8=`],
    ['few control characters', Buffer.alloc(130_000, 1), '\x01'.repeat(130_000)],
    ['many control characters', Buffer.alloc(132_000, 0), binaryPrefix + 'A'.repeat(176_000)],
    ['text that looks like other bytes', Buffer.from(`${binaryPrefix}AP8=`), undefined],
  ])('%s are read back unchanged', (_, value, text) => {
    const stored = valueText(value);
    if (text !== undefined) expect(stored).toBe(text);
    expect(valueBytes(stored).toString('hex')).toBe(value.toString('hex'));
  });

  it('takes text that only starts like encoded bytes literally', () => {
    expect(valueBytes(`${binaryPrefix}?`).toString()).toBe(`${binaryPrefix}?`);
  });
});
