import { appendFileSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { domainNumber } from '@skein/dataplane';
import type { LearnedAddress } from '@skein/kernel';
import { pairKey } from '@skein/netlink';
import { patternsOf, policyLimits } from '@skein/share';
import { LookupFiles } from './lookup-files';
import { graceMs } from './lookup-memory';
import { NetworkDomains } from './network-domains';

const web = { id: 'web', addresses: ['10.1.0.2/24', 'fd00::2/64'] };
const job = { id: 'job', addresses: ['10.1.0.3/24'] };
const limit = policyLimits.learnedOfEndpoint;
const nth = (number: number): string => `198.19.${number >> 8}.${number & 255}`;

let kernel: Map<string, LearnedAddress>;
let connected: Set<string>;
let endpoints: (typeof web)[];
let nowMs: number;
let folder: string;
let domains: NetworkDomains;

function startProcess(patterns = ['*.debian.org', 'api.test']): void {
  domains = new NetworkDomains({
    maps: () => ({
      read: () => new Map(kernel),
      numbersOf: (pair) => [...(kernel.get(pairKey(pair))?.numbers ?? [])],
      write: (changes) => {
        for (const { before, ...pair } of changes) {
          if (String(kernel.get(pairKey(pair))?.numbers ?? []) !== String(before))
            throw new Error('busy');
          if (pair.numbers.length === 0) kernel.delete(pairKey(pair));
          else kernel.set(pairKey(pair), pair);
        }
      },
    }),
    connectedAmong: async () => connected,
    files: new LookupFiles(folder),
    endpointOf: (id) => endpoints.find((endpoint) => endpoint.id === id),
    holderOf: (text) =>
      endpoints.find(({ addresses }) => addresses.some((own) => own.startsWith(`${text}/`))),
    isInside: (text) => text.startsWith('203.0.113.'),
    time: { monotonicMs: () => nowMs, after: (_, action) => (action(), () => undefined) },
    warn: () => undefined,
  });
  domains.usePatterns(patterns);
}

function answer(name: string, target: string, { endpoint = web, ttlSeconds = 1 } = {}) {
  nowMs += 1;
  const type = target.includes(':') ? 'AAAA' : /\d$/.test(target) ? 'A' : 'SRV';
  return domains.learn(endpoint, [{ name, type, targets: [{ target, ttlSeconds }] }]);
}

function pass(ms: number): Promise<void> {
  nowMs += ms;
  return domains.check();
}

const opened = (): string[] => [...kernel.keys()].sort();

function reset(): void {
  rmSync(folder, { recursive: true });
  kernel = new Map();
  connected = new Set();
  endpoints = [web, job];
  nowMs = 0;
  startProcess();
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-lookups-'));
  reset();
});

afterEach(() => rmSync(folder, { recursive: true }));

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

it('applies a new rule to earlier answers', async () => {
  await answer('new.test', '198.18.0.1');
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
  const lastDigits = async (ms: number): Promise<string> => {
    await pass(ms);
    return opened()
      .map((pair) => pair.at(-1))
      .join('');
  };
  expect(await lastDigits(graceMs - 1_000)).toBe('12341');
  expect(await lastDigits(graceMs / 2)).toBe('2341');
  expect(await lastDigits(30 * graceMs)).toBe('341');
  connected.clear();
  expect(await lastDigits(2 * graceMs)).toBe('41');
  startProcess();
  expect(await lastDigits(30 * graceMs)).toBe('41');
});

it('keeps a replaced referral while the server that it names has a connection', async () => {
  await answer('deb.debian.org', 'old.cdn.test');
  await answer('old.cdn.test', '198.18.0.1');
  await answer('deb.debian.org', 'new.cdn.test');
  connected.add('10.1.0.2 198.18.0.1');
  await pass(2 * graceMs);
  expect([opened(), domains.namesOf('10.1.0.2', '198.18.0.1').asked]).toEqual([
    ['10.1.0.2 198.18.0.1'],
    ['deb.debian.org'],
  ]);
  connected.clear();
  await pass(2 * graceMs);
  expect(opened()).toEqual([]);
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
  await pass(3_700_000);
  expect(domains.limited).toEqual([]);
});

it('loses no opened address to lookups of other names', async () => {
  await answer('api.test', '198.18.0.1');
  for (let at = 0; at < 2 * limit; at += 1) await answer(`n${at}.other.test`, nth(at));
  expect([opened(), domains.limited]).toEqual([['10.1.0.2 198.18.0.1'], []]);
});

it('takes over the addresses of a process that has saved nothing, and restores them after a flush', async () => {
  await answer('deb.debian.org', '198.18.0.1');
  const before = new Map(kernel);
  rmSync(folder, { recursive: true });
  startProcess();
  expect(kernel).toEqual(before);
  kernel.clear();
  await pass(1_000);
  expect(kernel).toEqual(before);
});

it('takes no address from a line that a crash has cut', async () => {
  await answer('api.test', '198.18.0.1');
  appendFileSync(join(folder, readdirSync(folder)[0] ?? ''), 'api.test A 198.18.0.2');
  startProcess();
  expect(opened()).toEqual(['10.1.0.2 198.18.0.1']);
});

it('closes the addresses of a container that has ended, and still names its last flows', async () => {
  await answer('old.test', '198.18.0.1');
  await pass(60_000);
  await answer('api.test', '198.18.0.1');
  endpoints = [job];
  domains.forgetLeft();
  expect([opened(), readdirSync(folder)]).toEqual([[], []]);
  expect(domains.namesOf('10.1.0.2', '198.18.0.1')).toEqual({
    asked: ['api.test'],
    all: ['api.test', 'old.test'],
  });
});

it('opens what the lookups and the present patterns demand, whatever has happened in between', async () => {
  const names = ['a.one.test', 'b.one.test', 'a.two.test', 'cdn.test'];
  const servers = ['198.18.0.1', '198.18.0.2', '198.18.0.3'];
  const event = fc.oneof(
    fc.record({
      endpoint: fc.constantFrom(web, job),
      name: fc.constantFrom(...names),
      target: fc.constantFrom(...servers, ...names),
    }),
    fc.subarray([...names, '*.one.test', '*.test']),
    fc.constantFrom('restart', 'flush'),
  );
  const property = fc.asyncProperty(
    fc.array(event, { maxLength: 40, size: 'max' }),
    async (events) => {
      reset();
      let patterns: string[] = [];
      const facts: { endpoint: typeof web; name: string; target: string }[] = [];
      for (const one of events) {
        if (one === 'restart') startProcess(patterns);
        else if (one === 'flush') {
          kernel.clear();
          await pass(1_000);
        } else if (Array.isArray(one)) domains.usePatterns((patterns = one));
        else {
          facts.push(one);
          await answer(one.name, one.target, one);
        }
        for (const [endpoint, client] of [
          [web, '10.1.0.2'],
          [job, '10.1.0.3'],
        ] as const) {
          for (const server of servers) {
            const leading = new Set([server]);
            for (const target of leading)
              for (const fact of facts)
                if (fact.endpoint === endpoint && fact.target === target) leading.add(fact.name);
            leading.delete(server);
            const wanted = patterns.filter((pattern) =>
              [...leading].flatMap(patternsOf).includes(pattern),
            );
            expect(new Set(kernel.get(pairKey({ client, server }))?.numbers)).toEqual(
              new Set(wanted.map(domainNumber)),
            );
            expect(new Set(domains.patternsAt(endpoint.id, server))).toEqual(new Set(wanted));
            expect(new Set(domains.namesOf(client, server).all)).toEqual(leading);
          }
        }
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 40 });
});
