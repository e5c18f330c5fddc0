import { expect, it } from '@jest/globals';
import { isOfHost } from './port-checks';

it.each([
  ['root', 0, 'tcp', 22, true],
  ['a system user', 105, 'tcp', 5_432, true],
  ['a dynamic user of systemd', 61_184, 'udp', 5_353, true],
  ['a user who logs in', 1_000, 'tcp', 8_080, false],
  ['a rootless container', 100_999, 'tcp', 8_080, false],
  ['a UDP client of root', 0, 'udp', 51_820, false],
] as const)('whether %s takes a published port away', (_title, uid, protocol, port, wanted) => {
  expect(isOfHost({ uid, protocol, port })).toBe(wanted);
});
