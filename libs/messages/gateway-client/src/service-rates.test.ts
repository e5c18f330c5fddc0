import { expect, it } from '@jest/globals';
import { serviceRates } from './service-rates';

const count = (project: string, host: string, sentBytes: number, at: number) => {
  return { network: 'web', project, service: 'db', host, sentBytes, receivedBytes: 0, at };
};

it('adds up hosts, keeps projects apart, and takes no rate from a host that is back or reset', () => {
  const before = [
    count('shop', 'h1', 100, 0),
    count('shop', 'h3', 900, 0),
    count('blog', 'h1', 5, 0),
  ];
  const now = [
    count('blog', 'h1', 7, 2_000),
    count('shop', 'h1', 300, 2_000),
    count('shop', 'h2', 5_000, 2_000),
    count('shop', 'h3', 10, 2_000),
  ];
  expect(serviceRates(now, before)).toMatchObject([
    { owner: 'shop', sentBytes: 5_310, sentRate: 100 },
    { owner: 'blog', sentBytes: 7, sentRate: 1 },
  ]);
  expect(serviceRates(now)[0]?.sentRate).toBeUndefined();
});
