import { expect, it } from '@jest/globals';
import { featureNeeds, networkSpecSchema, testOf } from '@skein/contracts';
import { networkSpecOf, pairsOf, planTest, type TestHost } from './test-plan';

const features = featureNeeds.map(({ feature }) => feature);
const host = (name: string, fields: Partial<TestHost> = {}): TestHost => ({
  id: name,
  name,
  state: 'up',
  vtep: '192.0.2.1',
  features,
  ...fields,
});
const hostsByKind = (hosts: TestHost[], hasOutside = false) =>
  planTest(hosts, hasOutside).networks.map(
    ({ kind, members }) => `${kind}: ${members.map((each) => each.host.name).join(' ')}`,
  );

it.each([
  [2, 1],
  [20, 19],
  [21, 10],
  [29, 10],
  [200, 10],
])('lets each of %i hosts exchange packets with %i others', (length, peers) => {
  const pairs = pairsOf(Array.from({ length }, (_, at) => at));
  const texts = new Set(pairs.map((pair) => pair.join()));
  expect([pairs.length, texts.size]).toEqual([length * peers, length * peers]);
  expect(pairs.filter(([from, to]) => from === to || !texts.has(`${to},${from}`))).toEqual([]);
});

it('has a network for outbound traffic only if a server is given', () => {
  const hosts = [host('h1'), host('h2')];
  expect(hostsByKind(hosts).join()).not.toContain('outside');
  expect(hostsByKind(hosts, true)).toContain('outside: h1 h2');
});

it('leaves a host out of only the network whose feature it lacks, and says why', () => {
  const lacking = host('h3', { features: features.filter((each) => each !== 'encryption') });
  const hosts = [host('h1'), host('h2'), lacking];
  expect(hostsByKind(hosts).slice(0, 2)).toEqual(['clear: h1 h2 h3', 'encrypted: h1 h2']);
  const detail = expect.stringContaining('wireguard');
  expect(planTest(hosts, false).outcomes).toEqual([
    { check: 'encrypted', host: 'h3', result: 'skipped', detail },
  ]);
});

it.each([
  [{ state: 'down' }, 'failed', 'is down'],
  [{ isDraining: true }, 'skipped', 'is draining'],
] as const)('reports a host with %j as %s in every check', (fields, result, words) => {
  const { outcomes } = planTest([host('h1'), host('h2'), host('h3', fields)], false);
  const outcome = { host: 'h3', result, detail: expect.stringContaining(words) };
  expect(outcomes).toMatchObject(Array.from({ length: 6 }, () => outcome));
});

it('gives a single host two sandboxes, and no encrypted network', () => {
  expect(hostsByKind([host('h1')]).slice(0, 2)).toEqual(['clear: h1 h1', 'service: h1 h1']);
});

it('recognizes a network of a test only by its name and its label together', () => {
  const own = networkSpecSchema.parse(networkSpecOf('abcd1234', 'clear'));
  expect(testOf(own)).toBe('abcd1234');
  expect(testOf({ ...own, labels: {} })).toBeUndefined();
  expect(testOf({ ...own, name: 'web' })).toBeUndefined();
  expect(testOf({ ...own, name: `${own.name}-copy` })).toBeUndefined();
});
