// The names by which the members of a cluster find each other, in each kind of network.

import { expect, it } from '@jest/globals';
import type { NamedEndpoint } from './zone-index';
import { Zone, type NamedService } from './zone';

type Mode = 'dns' | 'vip' | 'auto';
type Fields = Partial<NamedEndpoint>;

const serviceHost = 100;
const balanced: NamedService = { name: 'db', addresses: [`10.1.0.${serviceHost}`], serving: [] };
const starting = { unready: 'starting' };
const named = { ...starting, hostname: 'db' };
const aliased = { service: undefined, aliases: ['db'] };

/** Container N has the service `db`, the sandbox `cN` and the address 10.1.0.N. */
function zoneOf(mode: Mode, containers: readonly Fields[], service?: NamedService): Zone {
  const endpoints = containers.map((fields, index) => ({
    name: `c${index + 1}`,
    aliases: [],
    service: 'db',
    addresses: [`10.1.0.${index + 1}/24`],
    sandbox: { netns: `c${index + 1}` },
    ...fields,
  }));
  const network = { name: 'web', subnets: [], hasAutoServices: mode === 'auto' || undefined };
  return new Zone(network, endpoints, mode === 'vip' || service ? [service ?? balanced] : []);
}

function ask(zone: Zone, name: string, asker?: string): number[] | string {
  const answer = zone.answer({ name, type: 'A' }, { asker });
  if (answer.code !== 'found') return answer.code;
  return answer.records.map(({ data }) => Number(data.slice('10.1.0.'.length)));
}

it.each<[string, Fields[], Record<Mode, number[]>]>([
  ['one unready container', [starting], { dns: [1], vip: [serviceHost], auto: [1] }],
  ['one healthy container', [{}], { dns: [1], vip: [serviceHost], auto: [1] }],
  [
    'a container that has ended',
    [{ unready: 'stopped' }],
    { dns: [], vip: [serviceHost], auto: [] },
  ],
  ['a hostname that has ended', [{ ...named, unready: 'stopped' }], { dns: [], vip: [], auto: [] }],
  ['the only hostname', [named], { dns: [1], vip: [1], auto: [1] }],
  ['the only hostname beside a replica', [{}, named], { dns: [2], vip: [2], auto: [2] }],
  [
    'a hostname that is replaced',
    [{ ...named, unready: 'stopping' }, named],
    { dns: [2], vip: [2], auto: [2] },
  ],
  [
    'a hostname that is also the alias of another container',
    [{ ...aliased, hostname: 'db' }, aliased],
    { dns: [1, 2], vip: [serviceHost], auto: [1, 2] },
  ],
  [
    'a hostname that is also the name of another container',
    [
      { ...aliased, hostname: 'db' },
      { name: 'db', service: undefined },
    ],
    { dns: [1, 2], vip: [serviceHost], auto: [1, 2] },
  ],
  [
    'a hostname that `compose run` has copied',
    [named, { ...aliased, oneOffOf: 'db' }],
    { dns: [1], vip: [1], auto: [1] },
  ],
  ['a hostname of two', [named, { hostname: 'db' }], { dns: [2], vip: [serviceHost], auto: [2] }],
])('a client asks for %s', (_, containers, expected) => {
  const answerIn = (mode: Mode) => ask(zoneOf(mode, containers), 'db');
  expect({ dns: answerIn('dns'), vip: answerIn('vip'), auto: answerIn('auto') }).toEqual(expected);
});

it('a name that has had several containers keeps its service address', () => {
  expect(ask(zoneOf('auto', [{}], balanced), 'db')).toEqual([serviceHost]);
});

it.each<Mode>(['dns', 'vip', 'auto'])(
  'with %s, unready members of one service find each other',
  (mode) => {
    const zone = zoneOf(mode, [
      starting,
      starting,
      { unready: 'unhealthy' },
      { unready: 'stopped' },
    ]);
    expect(ask(zone, 'db', 'c2')).toEqual([2, 1, 3]);
    expect(ask(zone, 'tasks.db', 'c2')).toEqual([1, 2, 3]);
  },
);

it('the alias of a role means its holder to the other members too', () => {
  const primary = { ...balanced, name: 'primary', serving: ['10.1.0.1'], isRole: true } as const;
  const zone = zoneOf('auto', [{ aliases: ['primary'] }, { aliases: ['primary'] }], primary);
  expect(ask(zone, 'primary', 'c2')).toEqual([serviceHost]);
  expect(ask(zone, 'tasks.primary', 'c2')).toEqual([1]);
});

it('a container whose host is down keeps its name until another one has it', () => {
  expect(ask(zoneOf('auto', [{ isHostDown: true }]), 'db')).toEqual([1]);
  expect(ask(zoneOf('auto', [{ isHostDown: true }, starting]), 'db')).toEqual([2]);
});
