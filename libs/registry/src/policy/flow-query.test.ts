// Flows from the answers of hosts to the lists that people get.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { SkeinError, type FlowList } from '@skein/contracts';
import type { Flow } from '@skein/share';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

let world: World;
let stop: () => void;
let answers: Record<string, { flows: Flow[]; since?: number; isRestarted?: true; missed: number }>;
let asked: string[];

const flow = (name: string, port: number, verdict: Flow['verdict'] = 'allowed'): Flow => ({
  from: { kind: 'endpoint', name, service: 'web' },
  to: { kind: 'endpoint', name: 'db' },
  protocol: 'tcp',
  port,
  verdict,
  count: 2,
  firstAt: 1,
  lastAt: 2,
});
const list = (more = {}) => world.domain.flows.list({ network: 'shop', ...more }, context());
const lines = ({ flows }: Pick<FlowList, 'flows'>): string[] =>
  flows.map(({ from, port, verdict, count, rule = '-' }) =>
    [from.name, port, verdict, count, rule].join(' '),
  );
const change = (wanted: object) =>
  world.domain.policies.change({ network: 'shop', waitMs: 50, ...wanted }, context());

beforeEach(async () => {
  world = await World.open();
  stop = world.domain.flows.start();
  await world.network('n1', 'shop', { policy: 'audit' });
  for (const id of ['h1', 'h2', 'h3']) await world.host(id, { features: ['policy'] });
  await world.attach('shop', 'h1', { name: 'db' });
  await world.attach('shop', 'h2', { name: 'web-1', service: 'web', labels: { tier: 'front' } });
  asked = [];
  answers = {
    h1: {
      flows: [flow('web-1', 5432), flow('web-0', 5432), flow('web-1', 22)],
      since: 5,
      missed: 0,
    },
    h2: { flows: [flow('web-1', 23, 'denied')], since: 9, isRestarted: true, missed: 3 },
  };
  world.askAgent = async (_contract, _body, { instance = '' } = {}) => {
    asked.push(instance);
    if (answers[instance] === undefined) throw new SkeinError('unavailable', 'no agent');
    return answers[instance] as never;
  };
  await change({ allow: { name: 'sql', from: 'label:tier=front', to: 'db', ports: [5432] } });
});

afterEach(() => {
  stop();
  return world.close();
});

it('judges flows by the rules of now, and asks only the hosts of the network', async () => {
  const found = await list();
  expect(lines(found)).toEqual([
    'web 23 denied 2 -',
    'web 22 audited 2 -',
    'web 5432 allowed 4 sql',
  ]);
  expect(found).toMatchObject({ since: 5, silent: [], restarted: ['h2'], missed: 3 });
  expect(asked.sort()).toEqual(['h1', 'h2']);
  expect(lines(await list({ denied: true, endpoints: true }))).toEqual([
    'web-1 23 denied 2 -',
    'web-1 22 audited 2 -',
  ]);
});

it('names a host that does not answer, or does not collect yet', async () => {
  answers = { h2: { flows: [], missed: 0 } };
  expect(await list()).toMatchObject({ flows: [], silent: ['h1', 'h2'] });
});

it('asks a host that has left the network until it has nothing more', async () => {
  await world.attach('shop', 'h3', { name: 'job' });
  await world.domain.detachments.delete(
    { network: 'shop', endpoint: 'job', waitMs: 50 },
    context(),
  );
  await settled();
  answers['h3'] = { flows: [flow('job', 25, 'denied')], since: 9, missed: 0 };
  expect(lines(await list())).toContain('web 25 denied 2 -');
  delete answers['h3'];
  expect(await list()).toMatchObject({ silent: ['h3'] });
  answers['h3'] = { flows: [], missed: 0 };
  expect(await list()).toMatchObject({ silent: [] });
  asked = [];
  await list();
  expect(asked).not.toContain('h3');
});

it('lists in a dry run the flows that have passed and would not', async () => {
  const rules = [{ from: 'web', to: 'db', ports: [22] }];
  const { refused } = await change({ rules, dryRun: true });
  expect(lines(refused!)).toEqual(['web 5432 audited 4 -']);
});

it('suggests no rule for an attempt that was denied', async () => {
  const suggest = (denied: boolean) =>
    world.domain.flows.suggest({ network: 'shop', denied }, context());
  expect((await suggest(false)).rules.map(({ name }) => name)).toEqual(['sql', 'web-to-db-22']);
  expect((await suggest(true)).added).toEqual(['web-to-db-22-23']);
});
