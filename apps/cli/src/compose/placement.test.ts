import { expect, it } from '@jest/globals';
import type { Container } from './container';
import type { Model } from './model';
import { Placement, type PlacementFacts } from './placement';
import { containerOf, hostsOf, modelOf } from '../../test/sample-project';

const ids = ['h1', 'h2', 'h3'];
const on = (hosts: string): object => ({ labels: { 'skein.hosts': hosts } });
const withVolume = { volumes: [{ type: 'volume', source: 'data' }] };
const dbOnH3 = containerOf('h3', 'db', { volumes: ['shop_data'] });

function place(
  model: Model,
  containers: Container[] = [],
  more: Partial<PlacementFacts> = {},
): Placement {
  const facts: PlacementFacts = {
    model,
    cluster: ids.map((id) => ({
      id,
      name: id,
      version: '0.9.0',
      labels: { zone: id === 'h1' ? 'a' : 'b' },
    })),
    reached: ids,
    surveys: hostsOf(ids, model, containers),
    sourcesOn: () => undefined,
    isCopied: () => false,
    endpoints: [],
    ...more,
  };
  return new Placement(facts, model.services);
}

/** The hosts, of which only h3 has files in the volume. */
function afterDown(model: Model): Partial<PlacementFacts> {
  const surveys = hostsOf(ids, model, []);
  return { surveys: surveys.with(2, { ...surveys[2]!, volumes: new Set(['shop_data']) }) };
}

it.each<[object, string[]]>([
  [on(' H3, h1 '), ['h1', 'h3']],
  [on('zone=b'), ['h2', 'h3']],
  [{ labels: { 'skein.spread': 'Yes' } }, ids],
  [{}, ['h1']],
])('places a new service with %j on %j', (web, hosts) => {
  expect(place(modelOf({ web })).hostsOf('web')).toEqual(hosts);
});

it('leaves a service without a label where its container is, or else where its data is', () => {
  const model = modelOf({ web: on('h1'), db: withVolume });
  expect(place(model, [dbOnH3]).hostsOf('db')).toEqual(['h3']);
  expect(place(model, [], afterDown(model)).hostsOf('db')).toEqual(['h3']);
});

it('puts a new service beside one whose volume or namespace it uses', () => {
  const vpn = { network_mode: 'service:db', networks: {}, depends_on: { db: { condition: '' } } };
  const db = { ...withVolume, ...on('h3') };
  const placement = place(modelOf({ web: on('h1,h2'), db, backup: withVolume, vpn }));
  expect([placement.hostsOf('backup'), placement.hostsOf('vpn')]).toEqual([['h3'], ['h3']]);
});

it('takes a service from its data only after a move', () => {
  const model = modelOf({ db: { ...withVolume, ...on('h2') } });
  expect(() => place(model, [dbOnH3])).toThrow('db has its data on h3');
  expect(() => place(model, [], afterDown(model))).toThrow('db has its data on h3');
  const placement = { name: 'db', project: 'shop', since: 1, belongsTo: ['h2'] };
  const moved = place(model, [dbOnH3], {
    endpoints: [{ host: 'h3', network: 'shop-default', placement }],
  });
  expect(moved.hostsOf('db')).toEqual(['h2']);
});

it('warns of a volume that two hosts do not share', () => {
  const model = modelOf({
    web: { ...withVolume, ...on('h1') },
    worker: { ...withVolume, ...on('h2') },
  });
  expect(place(model).warnings[0]).toContain('Each host has its own volume shop_data');
});

it.each<[string, Model, Partial<PlacementFacts>]>([
  ['no host matches h9', modelOf({ web: on('h1,h9') }), {}],
  ['no host matches it', modelOf({ web: on('zone=c') }), {}],
  ['h3, for which there is no login', modelOf({ web: on('h3') }), { reached: ['h1'] }],
  [
    'web has a container on h3',
    modelOf({ web: on('h1') }),
    {
      reached: ['h1'],
      endpoints: [
        {
          host: 'h3',
          network: 'shop-default',
          placement: { name: 'web', project: 'shop', since: 1 },
        },
      ],
    },
  ],
  [
    'share only the network default',
    modelOf({ web: on('h1'), db: on('h2') }, { networks: { default: { name: 'shop_default' } } }),
    {},
  ],
])('refuses a project and says: %s', (text, model, more) => {
  expect(() => place(model, [], more)).toThrow(text);
});
