import { expect, it } from '@jest/globals';
import { lookUp, type View } from './view';
import { Zone } from './zone';

const records = {
  '*.apps.example.com': ['proxy'],
  '*.eu.apps.example.com': ['192.0.2.9'],
  'old.apps.example.com': ['192.0.2.8', '2001:db8::8'],
  proxy: ['192.0.2.1'],
  www: ['front'],
  front: ['proxy.shop'],
  db: ['db-1.cloud.test'],
  stopped: ['gone'],
  'stopped-too': ['gone.shop'],
  cache: ['192.0.2.2'],
  ping: ['pong'],
  pong: ['ping'],
};

const zoneOf = (name: string, third: number, endpoint: string, own: object = {}): Zone =>
  new Zone(
    { name, subnets: [{ cidr: `10.${third}.0.0/24`, gateway: `10.${third}.0.1` }] },
    [{ name: endpoint, aliases: [], addresses: [`10.${third}.0.5/24`] }],
    [],
    new Map(Object.entries(own)),
  );
const shop = zoneOf('shop', 1, 'proxy', records);
const other = zoneOf('other', 2, 'cache');

function ask(name: string, view: Partial<View> = {}, type = 'A'): string {
  const answer = lookUp({ name, type }, { home: shop, others: [], forwards: true, ...view }, 0);
  if (answer.code === 'alias') return `→ ${answer.target}`;
  return answer.code === 'found' ? answer.records.map(({ data }) => data).join() : answer.code;
}

it.each([
  ['a.apps.example.com', '10.1.0.5'],
  ['A.b.Apps.example.com.', '10.1.0.5'],
  ['a.eu.apps.example.com', '192.0.2.9'],
  ['old.apps.example.com', '192.0.2.8'],
  ['apps.example.com', 'forward'],
  ['www', '10.1.0.5'],
  ['www.shop', '10.1.0.5'],
  ['www.shop.skein.internal', '10.1.0.5'],
  ['db', '→ db-1.cloud.test'],
  ['db.skein.internal', '→ db-1.cloud.test'],
  ['stopped', 'nameUnknown'],
  ['stopped-too', 'nameUnknown'],
  ['ping', 'nameUnknown'],
])('answers %s with %s', (name, expected) => {
  expect(ask(name)).toBe(expected);
});

it('answers with the addresses of the asked family, and with none of another type', () => {
  expect(ask('old.apps.example.com', {}, 'AAAA')).toBe('2001:db8::8');
  expect(ask('old.apps.example.com', {}, 'MX')).toBe('');
});

it("lets a container's name win, in any network of the client", () => {
  expect(ask('proxy')).toBe('10.1.0.5');
  expect([ask('cache'), ask('cache', { others: [other] })]).toEqual(['192.0.2.2', '10.2.0.5']);
});

it('shows records only to members of their network', () => {
  expect(ask('a.apps.example.com', { home: other, others: [shop] })).toBe('10.1.0.5');
  expect(ask('a.apps.example.com', { home: other })).toBe('forward');
  expect(ask('a.apps.example.com', { home: null, others: [shop] })).toBe('forward');
});
