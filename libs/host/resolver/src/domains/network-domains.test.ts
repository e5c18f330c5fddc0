import { beforeEach, expect, it } from '@jest/globals';
import { domainNumber } from '@skein/dataplane';
import type { LearnedAddress } from '@skein/kernel';
import { pairKey } from '@skein/netlink';
import { policyLimits } from '@skein/share';
import { graceMs } from './answer-memory';
import { NetworkDomains } from './network-domains';

const web = { id: 'web', addresses: ['10.1.0.2/24', 'fd00::2/64'] };
const job = { id: 'job', addresses: ['10.1.0.3/24'] };
const limit = policyLimits.learnedOfEndpoint;
const nth = (number: number): string => `198.19.${number >> 8}.${number & 255}`;

let kernel: Map<string, LearnedAddress>;
let connected: Set<string>;
let nowMs: number;
let domains: NetworkDomains;

function startProcess(): void {
  domains = new NetworkDomains({
    maps: () => ({
      read: () => new Map(kernel),
      has: (pair) => kernel.has(pairKey(pair)),
      connectedPairs: () => connected,
      write: (changes) => {
        for (const { before, ...pair } of changes) {
          if (String(kernel.get(pairKey(pair))?.numbers ?? []) !== String(before))
            throw new Error('busy');
          if (pair.numbers.length === 0) kernel.delete(pairKey(pair));
          else kernel.set(pairKey(pair), pair);
        }
      },
    }),
    holderOf: (text) =>
      [web, job].find(({ addresses }) => addresses.some((own) => own.startsWith(`${text}/`))),
    isInside: (text) => text.startsWith('203.0.113.'),
    time: { monotonicMs: () => nowMs, after: (_, action) => (action(), () => undefined) },
    warn: () => undefined,
  });
  domains.usePatterns(['*.debian.org', 'api.test']);
}

function answer(
  name: string,
  address: string,
  { endpoint = web, ttlSeconds = 1, isTrusted = true } = {},
) {
  nowMs += 1;
  return domains.learn(endpoint, { name, addresses: [{ address, ttlSeconds }], isTrusted });
}

function pass(ms: number): void {
  nowMs += ms;
  domains.check();
}

const opened = (): string[] => [...kernel.keys()].sort();

beforeEach(() => {
  kernel = new Map();
  connected = new Set();
  nowMs = 0;
  startProcess();
});

it.each([
  ['api.test', '198.18.0.1', ['10.1.0.2 198.18.0.1']],
  ['a.b.debian.org', '2001:db8::1', ['fd00::2 2001:db8::1']],
  ['debian.org', '198.18.0.1', []],
  ['notdebian.org', '198.18.0.1', []],
  ['x.api.test', '198.18.0.1', []],
  ['api.test', '169.254.169.254', []],
  ['api.test', '203.0.113.5', []],
])('%s at %s opens %j', async (name, address, expected) => {
  await answer(name, address);
  expect(opened()).toEqual(expected);
});

it('applies a new rule to earlier answers, unless a container may have forged them', async () => {
  await answer('new.test', '198.18.0.1');
  await answer('new.test', '198.18.0.2', { isTrusted: false });
  domains.usePatterns(['*.test', 'new.test']);
  expect([...kernel.values()]).toEqual([
    { client: '10.1.0.2', server: '198.18.0.1', numbers: ['new.test', '*.test'].map(domainNumber) },
  ]);
  domains.usePatterns([]);
  expect(opened()).toEqual([]);
});

it('keeps the latest answer for good, and a replaced one beyond its TTL and its connections', async () => {
  await answer('api.test', '198.18.0.1');
  await answer('api.test', '198.18.0.2', { ttlSeconds: graceMs / 1_000 });
  await answer('api.test', '198.18.0.3');
  await answer('api.test', '198.18.0.4');
  await answer('api.test', '2001:db8::1');
  connected.add('10.1.0.2 198.18.0.3');
  const lastDigits = (ms: number): string => (
    pass(ms),
    opened()
      .map((pair) => pair.at(-1))
      .join('')
  );
  expect([graceMs - 1_000, graceMs / 2, 30 * graceMs].map(lastDigits)).toEqual([
    '12341',
    '2341',
    '341',
  ]);
  connected.clear();
  expect(lastDigits(2 * graceMs)).toBe('41');
});

it('takes the oldest unused addresses from the container that passes its limit', async () => {
  await answer('api.test', '198.18.0.1', { endpoint: job });
  await answer('api.test', '198.18.0.1');
  connected.add(`10.1.0.2 ${nth(0)}`);
  for (let at = 0; at < 3 * limit; at += 1) await answer('s3.debian.org', nth(at));
  const kept = [
    '10.1.0.3 198.18.0.1',
    ...['198.18.0.1', nth(0), nth(3 * limit - 1)].map((server) => `10.1.0.2 ${server}`),
  ];
  expect([...kept, `10.1.0.2 ${nth(1)}`].filter((pair) => kernel.has(pair))).toEqual(kept);
  expect(kernel.size).toBeLessThanOrEqual(limit + 1);
  expect(domains.limited).toEqual(['web']);
  pass(3_700_000);
  expect(domains.limited).toEqual([]);
});

it('loses no opened address to lookups of other names', async () => {
  await answer('api.test', '198.18.0.1');
  for (let at = 0; at < 2 * limit; at += 1) await answer(`n${at}.other.test`, nth(at));
  expect([opened(), domains.limited]).toEqual([['10.1.0.2 198.18.0.1'], []]);
});

it('takes over the addresses of an earlier process, and restores them after a flush', async () => {
  await answer('deb.debian.org', '198.18.0.1');
  const before = new Map(kernel);
  startProcess();
  expect(kernel).toEqual(before);
  kernel.clear();
  pass(1_000);
  expect(kernel).toEqual(before);
});

it('closes the addresses of a container that has ended, and still names its last flows', async () => {
  await answer('old.test', '198.18.0.1');
  pass(60_000);
  await answer('api.test', '198.18.0.1');
  domains.keepEndpoints(new Set(['job']));
  expect([opened(), domains.namesOf('10.1.0.2', '198.18.0.1')]).toEqual([[], ['api.test']]);
});
