import { expect, it } from '@jest/globals';
import { freePort } from './index';

it('gives each port once, and none that the kernel chooses by itself', async () => {
  const ports: number[] = [];
  // Without the locks, about ten of these would be repeated.
  while (ports.length < 500) ports.push(await freePort());
  expect(new Set(ports).size).toBe(500);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});
