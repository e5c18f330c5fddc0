import { expect, it } from '@jest/globals';
import { compareVersions } from './versions';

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
});

it.each([
  ['5.10.0+', -1],
  ['6.1.0-18-amd64', -1],
  ['4.18.0-513.el8_9.x86_64', -1],
  ['6.6.87.2-microsoft-standard-WSL2', 1],
  ['6.12.43+deb13-amd64', 1],
  ['6.8.0-060800-generic', 1],
  ['', -1],
])('compares the kernel %j with 6.6.0', (kernel, sign) => {
  expect(Math.sign(compareVersions(kernel, '6.6.0'))).toBe(sign);
});
