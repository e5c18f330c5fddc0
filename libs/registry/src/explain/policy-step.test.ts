// What `explain` says about rules, through the registry's domain.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { context, World } from '../../test/world';

let world: World;
const setPolicy = (policy: 'allow' | 'audit' | 'deny') =>
  world.domain.networkUpdates.update(
    { network: 'shop', change: { policy }, waitMs: 50 },
    context(),
  );

async function explained(question: string) {
  const [from = '', to = '', port] = question.split(' ');
  const { steps } = await world.domain.explainer.explain(
    { network: 'shop', from, to, port },
    context(),
  );
  return steps.filter(({ step }) => step === 'policy').map(({ ok, detail }) => `${ok} ${detail}`);
}

beforeAll(async () => {
  world = await World.open();
  await world.network('n1', 'shop', { policy: 'deny' });
  await world.host('h1', { features: ['policy', 'ports'] });
  // More replicas than are traced, and only the last lacks the label.
  for (let at = 10; at < 30; at += 1) {
    await world.attach('shop', 'h1', {
      name: `w${at}`,
      service: 'web',
      labels: at < 29 ? { v: '2' } : {},
    });
  }
  await world.attach('shop', 'h1', { name: 'db' });
  const asked = { network: 'shop', waitMs: 50 };
  await world.domain.ports.publish({ ...asked, service: 'web', ports: ['8080:80'] }, context());
  const rules = [
    { name: 'sql', from: 'web', to: 'db', ports: [5432] },
    { name: 'new', from: 'label:v=2', to: 'db', ports: [6000] },
    { name: 'lan', from: '192.168.0.0/16', to: 'web', ports: [80] },
    { name: 'out', from: 'web', to: 'outside', ports: [443] },
  ];
  await world.domain.policies.change({ ...asked, rules }, context());
});
afterAll(() => world.close());

it.each([
  ['web db 5432', /^true Allowed on port 5432 by the rule sql: from service=web to service=db/],
  ['w10 db', /^true Allowed by the rules (?=.*sql)(?=.*new)/],
  [
    'web db 5432/UDP',
    /^false .* `skein policy allow shop --from service=web --to name=db --port 5432\/udp`$/,
  ],
  ['w29 db 5433', /so they are refused\. The rules allow only 5432\. To allow them/],
  ['db w10', /^false No rule allows connections from db to web, .*--to service=web`$/],
  ['web db 6000', /^false No rule allows connections from w29 to db on port 6000/],
  ['192.168.1.1 web 8080', /^true Allowed on port 80 by the rule lan/],
  ['203.0.113.9 web', /^false .*--from outside=203.0.113.9\/32 --to service=web --port 80`$/],
  ['web 2001:db8::1 443', /^true .* rule out/],
  ['db API.Stripe.com. 443', /^false .*--to domain=api.stripe.com --port 443`$/],
  ['host db ping', /^false .*--from host --to name=db --port icmp`$/],
  ['db host 9300', /^false .*--from name=db --to outside=[\d.]+\/32 --port 9300`$/],
  ['db 169.254.83.107 53/udp', /^true .* needs no rule/],
  ['db 127.0.0.11 53', /^true .* needs no rule/],
])('answers %s', async (question, expected) => {
  expect(await explained(question)).toEqual([expect.stringMatching(expected)]);
});

it("judges a call of a host's published or mapped port where it leaves and where it enters", async () => {
  expect(await explained('db host 8080')).toEqual([
    expect.stringMatching(/^false .*--from name=db --to outside=.* --port 8080`$/),
    expect.stringMatching(/^false .*--from outside=.* --to service=web --port 80`$/),
  ]);
  const labels = { 'skein.ports': '9001:80/tcp', 'skein.local-ports': '9001' };
  await world.attach('shop', 'h1', { name: 'local', labels });
  const question = { network: 'shop', from: 'db', to: 'host', port: '9001' };
  const { steps } = await world.domain.explainer.explain(question, context());
  expect(steps.at(-1)?.detail).toContain('local has port 9001/tcp of host h1');
});

it('finds no way from outside to a port that is mapped to a loopback address', async () => {
  const labels = { 'skein.ports': '9000:80/tcp', 'skein.local-ports': '9000' };
  await world.attach('shop', 'h1', { name: 'admin', labels });
  const question = { network: 'shop', from: '203.0.113.9', to: 'admin', port: '9000' };
  expect(await world.domain.explainer.explain(question, context())).toMatchObject({
    ok: false,
    steps: [{ detail: expect.stringContaining('only at a loopback address') }],
  });
});

it('refuses a range of ports', async () => {
  await expect(explained('web db 80-90')).rejects.toThrow('Expected one port');
});

it('finds no fault under audit and allow', async () => {
  await setPolicy('audit');
  expect(await explained('db web 80')).toEqual([
    expect.stringMatching(/^true .*deny would refuse/),
  ]);
  await setPolicy('allow');
  expect(await explained('db web 80')).toEqual([expect.stringMatching(/^true .*policy allow/)]);
  expect(await explained('db web')).toEqual([]);
});
