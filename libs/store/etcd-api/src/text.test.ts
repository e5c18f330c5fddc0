import { describe, expect, it } from '@jest/globals';
import { boundText, leaseName, leaseNumber, spanText } from './text';

const bytes = (latin1: string): Buffer => Buffer.from(latin1, 'latin1');

describe('ranges', () => {
  it.each([
    ['valid text', Buffer.from('a/é'), 'a/é'],
    ['a prefix that ends within a character', bytes('a\xc3'), 'a\u00c0'],
    ['the end of the prefix ¿', bytes('a\xc2\xc0'), 'a\u00c0'],
    ['before the surrogates', bytes('\xed\xa0'), '\ue000'],
    ['after all characters', bytes('a\xff'), 'b'],
    ['after all text', bytes('\xff\xff'), undefined],
  ])('start and end at the next valid text: %s', (_, bound, text) => {
    expect(boundText(bound)).toBe(text);
  });

  it('keeps the order of bytes', () => {
    const samples = [
      'a',
      'a\x7f',
      'a\x80',
      'a\xc1',
      'a\xc2\x80',
      'a\xc3\xff',
      'a\xe0\x80',
      'a\xef\xbf\xff',
      'a\xf5',
      'b',
    ];
    const texts = samples.map((each) => Buffer.from(boundText(bytes(each)) ?? ''));
    expect(texts.toSorted(Buffer.compare)).toEqual(texts);
  });

  it('finds no key that is not text, and is empty when it starts after all text', () => {
    expect(spanText(bytes('\xff'), Buffer.alloc(0))).toEqual({ key: '\0', rangeEnd: '\0' });
    expect(spanText(bytes('\xff'), bytes('\0'))).toEqual({ key: '\0', rangeEnd: '\0' });
  });
});

it('names a lease as etcdctl shows it, and gives other leases a number', () => {
  for (const id of [1n, 0x7fffffffffffffffn, -2n]) expect(leaseNumber(leaseName(id))).toBe(id);
  expect(leaseName(10n)).toBe('000000000000000a');
  expect(leaseNumber('lease-1')).toBeGreaterThan(0n);
  expect(leaseNumber(undefined)).toBe(0n);
});
