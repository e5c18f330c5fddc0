import { expect, it } from '@jest/globals';
import { compareVersions, newestVersion } from './versions';

const inOrder = [
  '0.1.0',
  '0.2.0-dev.20261228231652',
  '0.2.0-dev.20270104093000',
  '0.2.0',
  '0.2.1-dev.20270105080000',
  '0.9.0',
  '0.10.0',
  '1.0.0',
];

it('sorts a build between the releases before and after it', () => {
  for (const [at, one] of inOrder.entries()) {
    const signs = inOrder.map((other) => Math.sign(compareVersions(one, other)));
    expect(signs).toEqual(inOrder.map((_, otherAt) => Math.sign(at - otherAt)));
  }
  expect(newestVersion(inOrder.toReversed())).toBe('1.0.0');
});
