// Changes of rules, from the request to the shares of the hosts.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type changePolicyContract, type ParsedRequestOf } from '@skein/contracts';
import { settled } from '../../test/records';
import { refusalOf } from '../../test/refusal';
import { context, World } from '../../test/world';

type Change = Partial<ParsedRequestOf<typeof changePolicyContract>>;

let world: World;
const change = (wanted: Change, domain = world.domain) =>
  domain.policies.change({ network: 'shop', waitMs: 50, ...wanted }, context());
const update = (policy: 'allow' | 'deny') =>
  world.domain.networkUpdates.update(
    { network: 'shop', change: { policy }, waitMs: 50 },
    context(),
  );
const rulesOn = (id: string) =>
  world
    .agent(id)
    .kept.toShare()
    .rules?.map(({ name }) => name);
const sql = { from: 'web', to: 'db', ports: [5432] };
const many = (length: number, from = 'web') =>
  Array.from({ length }, (_, at) => ({ name: `r${at}`, from, to: `db${at}` }));

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'shop', { policy: 'deny' });
  for (const id of ['h1', 'h2', 'h3']) await world.host(id, { features: ['policy'] });
  await world.attach('shop', 'h1', { name: 'a', service: 'web' });
  await world.attach('shop', 'h2', { name: 'b', labels: { secret: 'x' } });
});
afterEach(() => world.close());

it('confirms a policy only when its hosts have ended the forbidden connections', async () => {
  world.agent('h1').isEnding = true;
  expect((await change({ allow: sql })).behind).toEqual(['h1']);
  expect((await update('deny')).behind).toEqual(['h1']);
  const asked: unknown[] = [];
  world.askAgent = async ({ verb }, body, options) => {
    asked.push([verb, body, options?.instance]);
    return {} as never;
  };
  expect((await change({ rules: [] })).behind).toEqual([]);
  expect(asked).toEqual([['connections-ended', { networkId: 'n1' }, 'h1']]);
});

describe('a new rule', () => {
  it('is on the hosts of the network when the answer comes', async () => {
    const made = await change({ allow: sql });
    expect(made).toMatchObject({ behind: [], ruleCount: 1, unmatched: ['service=db'] });
    expect(['h1', 'h2', 'h3'].map(rulesOn)).toEqual([
      ['web-to-db-5432'],
      ['web-to-db-5432'],
      undefined,
    ]);
    const share = world.agent('h2').kept.toShare();
    expect(share.endpoints.map(({ selectors }) => selectors)).toContainEqual(['service=web']);
    expect(JSON.stringify(share)).not.toContain('secret');
  });

  it('can be sent again, and replaces the rule of its name', async () => {
    const { revision } = await change({ allow: { ...sql, name: 'sql' } });
    expect(await change({ allow: sql })).toMatchObject({
      revision,
      added: [],
      rule: { name: 'sql' },
    });
    expect(await change({ allow: { ...sql, name: 'SQL', ports: [1] } })).toMatchObject({
      added: [{ ports: ['1'] }],
      removed: [{ ports: ['5432'] }],
    });
  });

  it('reaches no host under allow, and all with deny', async () => {
    await update('allow');
    await change({ allow: sql });
    expect(rulesOn('h1')).toBeUndefined();
    await update('deny');
    expect(rulesOn('h1')).toHaveLength(1);
  });

  it('is not lost beside others that are added at the same time', async () => {
    await Promise.all(many(20).map((allow) => change({ allow })));
    expect(rulesOn('h1')).toHaveLength(20);
  });
});

describe('the answer', () => {
  it('names a silent host and a host that is down, also when it is repeated', async () => {
    world.agent('h1').isSilent = true;
    await world.domain.registry.takeDown([{ host: 'h2', reason: 'test' }]);
    expect((await change({ allow: sql })).behind).toEqual(['h1', 'h2']);
    expect((await change({ allow: sql })).behind).toEqual(['h1', 'h2']);
    expect((await update('deny')).behind).toEqual(['h1', 'h2']);
  });
});

describe('a list of rules', () => {
  it('replaces all rules at one revision, and not in a dry run', async () => {
    const before = await change({ allow: sql });
    const dry = await change({ rules: many(2_000), dryRun: true });
    expect([dry.added.length, dry.removed.length, dry.revision]).toEqual([
      2_000,
      1,
      before.revision,
    ]);
    expect((await change({ rules: many(2_000) })).revision).toBe(before.revision + 1);
    expect(rulesOn('h1')).toHaveLength(2_000);
    expect((await refusalOf(change({ allow: sql }))).message).toContain('the limit is 2,000');
  });

  it.each<[Change, string, string]>([
    [{ rules: [sql, { from: 'web', to: 'a b' }] }, 'invalid_request', 'rules.1.to'],
    [{ rules: [{ from: '10.1.0.7', to: 'web' }] }, 'invalid_request', 'rules.0.from'],
    [{ rules: many(500, `label:a=${'x'.repeat(1_000)}`) }, 'limit_reached', 'rules'],
    [{ delete: ['web-to-db-5432', 'other'] }, 'rule_not_found', 'names'],
    [{ rules: [], ifRevisions: [0] }, 'precondition_failed', 'ifRevisions'],
  ])('stays as it is after the refused request %#', async (wanted, code, field) => {
    const { revision } = await change({ allow: sql });
    expect((await refusalOf(change(wanted))).toBody()).toMatchObject({ code, field });
    expect(await world.domain.policies.get('shop', context())).toMatchObject({ revision });
  });

  it('is not changed by a registry that was replaced', async () => {
    const replaced = await world.takeOver();
    expect((await refusalOf(change({ allow: sql }, replaced))).code).toBe('unavailable');
    replaced.feeds.stop();
  });

  it('is deleted with its network', async () => {
    await world.network('n2', 'empty');
    await change({ network: 'empty', allow: sql });
    await world.ipam.catalog.delete({ network: 'empty', force: true }, context());
    await settled();
    expect(await world.store.get(keys.policy('n2'))).toBeUndefined();
    expect(world.view.state.policies()).toEqual([]);
  });
});

describe('a rule by domain name', () => {
  it('is refused if the kernel would take its pattern for another one', async () => {
    const rules = ['n62219', 'n71033'].map((name) => ({ from: 'db', to: `domain=${name}.test` }));
    await expect(change({ rules })).rejects.toThrow('have the same hash');
  });
});

it('confines a network of an earlier release when its policy changes, and keeps it so', async () => {
  const confined = [];
  for (const policy of ['deny', 'allow', 'deny', 'deny', 'allow'] as const)
    confined.push((await update(policy)).network.confined === true);
  expect(confined).toEqual([false, false, true, true, true]);
});
