import { expect, it } from '@jest/globals';
import type { Layout } from '@skein/contracts';
import { layoutFindings } from './layout-checks';

const findingsOf = (layouts: readonly (Layout | undefined)[], hosts: number, endpoints: number) =>
  layoutFindings(
    layouts.map((layout, at) => ({ id: `h${at + 1}`, layout })),
    Array.from({ length: hosts }, () => ({ endpoints })),
  );

it.each([
  [['combined', 'combined'], 100, 50],
  [['combined', undefined], 3, 1],
  [['separate', 'separate'], 5_000, 10],
  [[], 5_000, 10],
] as const)('says nothing about %j with %d hosts of %d endpoints', (layouts, hosts, endpoints) => {
  expect(findingsOf(layouts, hosts, endpoints)).toEqual([]);
});

it.each([
  [['combined'], 101, 1, 'with 101 hosts and 101 endpoints, the cluster has outgrown'],
  [['separate', 'combined'], 3, 1_667, 'skein cluster layout separate'],
  [['combined', 'separate', 'combined'], 3, 1, 'is combined on h1, h3 and separate on h2'],
] as const)('warns about %j with %d hosts of %d endpoints', (layouts, hosts, endpoints, text) => {
  expect(findingsOf(layouts, hosts, endpoints)).toEqual([
    { check: 'layout', state: 'warning', detail: expect.stringContaining(text) },
  ]);
});
