import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { NetworkCatalog } from '@skein/address-service';
import { featureNeeds, SkeinError, type TestProbe, type TestReport } from '@skein/contracts';
import { defaultPools } from '@skein/ipam';
import { systemTime } from '@skein/machine';
import { context, World } from '../../test/world';
import { networkSpecOf } from './test-plan';

let world: World;
let catalog: NetworkCatalog;
/** The requests that an agent does not answer, as `HOST VERB`. */
let unanswered: RegExp;
let closed: string[];

beforeEach(async () => {
  world = await World.open();
  [unanswered, closed] = [/^$/, []];
  let networks = 0;
  catalog = new NetworkCatalog(world.store, defaultPools, systemTime, () => `${++networks}`);
  const answer = async (verb: string, body: never, host: string): Promise<unknown> => {
    const { sandboxes = [], probes = [] } = body as { sandboxes?: string[]; probes?: TestProbe[] };
    if (unanswered.test(`${host} ${verb}`)) throw new SkeinError('unavailable', 'No responders');
    if (verb === 'create-network') return catalog.create(body, context());
    if (verb === 'delete-network') {
      await world.domain.addressRelease.releaseDue();
      return catalog.delete(body, context());
    }
    if (verb === 'close-test') closed.push(host);
    const paths = Object.fromEntries(sandboxes.map((name) => [name, `/run/netns/${name}`]));
    return { paths, vxlanPort: 4_789, results: probes.map(() => ({})), unreached: [] };
  };
  world.askAgent = ({ verb }, body, options) =>
    answer(verb, body as never, options?.instance ?? '') as never;
  const features = featureNeeds.map(({ feature }) => feature);
  for (const id of ['h1', 'h2', 'h3']) await world.host(id, { features });
});

afterEach(() => world.close());

const networks = (): string[] => world.view.state.networks().map(({ name }) => name);
const resultsOf = ({ hosts }: TestReport): string[] =>
  hosts.map(({ checks }) => [...new Set(Object.values(checks))].join());

async function runTest(): Promise<TestReport> {
  const { clusterTests } = world.domain;
  const { id } = await clusterTests.begin({ command: 'first' }, context());
  await clusterTests.sweep();
  return clusterTests.report(id);
}

it('deletes its networks and closes the sandboxes before it is done', async () => {
  const report = await runTest();
  expect(report).toMatchObject({ state: 'done', ok: true, findings: [], leftovers: [] });
  expect([networks(), closed]).toEqual([[], ['h1', 'h2', 'h3']]);
  expect(await world.domain.clusterTests.begin({ command: 'first' }, context())).toBe(report);
});

it.each([
  ['is dead', /^h2 /, 'failed', 'does not answer'],
  ['dies during the test', /^h2 probe-test$/, 'failed', 'does not answer'],
])('reports an agent that %s, and tests the others', async (_, requests, result, words) => {
  unanswered = requests;
  const report = await runTest();
  expect(resultsOf(report)).toEqual(['passed', result, 'passed']);
  expect(report.findings).toMatchObject([
    { hosts: ['h2'], detail: expect.stringContaining(words) },
  ]);
  expect(networks()).toEqual([]);
});

it('does not judge the policy of the only host that answers', async () => {
  unanswered = /^h[23] /;
  const [own] = (await runTest()).hosts;
  expect(own?.checks).toMatchObject({ names: 'passed', policy: 'skipped' });
});

it('refuses an unknown host before it creates anything', async () => {
  const begun = world.domain.clusterTests.begin({ command: 'first', hosts: ['h9'] }, context());
  await expect(begun).rejects.toMatchObject({ code: 'host_not_found' });
});

it('deletes an abandoned network only while it is the active registry, and keeps a user’s endpoint', async () => {
  for (const kind of ['clear', 'port'] as const) {
    const { revision } = await catalog.create(networkSpecOf('abcd1234', kind), context());
    await world.view.reached(revision, 1_000);
  }
  await world.attach('skein-test-abcd1234-port', 'h1', { name: 'mine' });
  world.isActive = false;
  await world.domain.clusterTests.sweep();
  expect(networks()).toHaveLength(2);
  world.isActive = true;
  await world.domain.clusterTests.sweep();
  expect(networks()).toEqual(['skein-test-abcd1234-port']);
  expect(world.view.endpoint(world.view.state.networks()[0]!.id, 'mine')).toBeDefined();
});
