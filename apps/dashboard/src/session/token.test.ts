import { describe, expect, it } from '@jest/globals';
import { takeToken, tokenFault } from './token';

describe("a link's token", () => {
  it.each([
    ['#token=abc', 'abc', ''],
    ['#/raft?token=a%2Fb', 'a/b', '#/raft'],
    ['#token=abc%', 'abc', ''],
    ['#token=a%zz', 'a%zz', ''],
    ['#/raft', undefined, '#/raft'],
    ['', undefined, ''],
    ['#token=', undefined, ''],
  ])('%s', (fragment, token, rest) => {
    expect(takeToken(fragment)).toEqual({ token, rest });
  });
});

it.each([
  ['skein-abcdefgh-Ab_…', 'is cut off'],
  ['skein-abcd…Ab_c', 'is cut off'],
  ['skein-abcdefgh-Ab_...', 'is cut off'],
  ['skein–abcdefgh', 'contains "–"'],
  ['Bearer skein-abcdefgh', 'contains a space'],
  ['skein-abcdefgh\u200b', 'an invisible character'],
])('says why %s is no token', (text, fault) => {
  expect(tokenFault(text)).toContain(fault);
});
