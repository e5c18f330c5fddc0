import { expect, it } from '@jest/globals';
import { keepsData } from './kept-data';
import { decideTurn, type Keeper, type Namesake, type Note } from './standing';

const nowMs = 9_000;
const keeper: Keeper = {
  host: 'h2',
  containerId: 'c',
  of: 'db.shop',
  labels: {},
  isMeantToSpread: false,
};
const first: Namesake = {
  host: 'h1',
  project: 'shop',
  names: [],
  hasPlainName: true,
  isRunning: true,
  hostname: undefined,
  copy: { of: 'db.shop', turn: 5 },
};

function outcome(own: Partial<Keeper>, other: Partial<Namesake>, note?: Partial<Note>): unknown {
  const noted = note && { isApart: false, ...note };
  const decided = decideTurn({ ...keeper, ...own }, noted, [{ ...first, ...other }], nowMs);
  return decided.turn ?? (decided.containerIds ? 'stays spread' : 'spread');
}

it.each([
  [{}, 0],
  [{ 'skein.service.address': 'true' }, 0],
  [{ 'skein.spread': 'true' }, 'spread'],
  [{ 'skein.spread': ' YES ' }, 'spread'],
  [{ 'skein.service.check': 'tcp:80' }, 'spread'],
  [{ 'skein.service.check': 'tcp:80', 'skein.spread': 'false' }, 0],
  [{ 'skein.alias.primary.check': 'tcp:80' }, 'spread'],
  [{ 'skein.service.affinity': 'client' }, 'spread'],
  [{ 'skein.differs-by-host': 'true' }, 'spread'],
  [{ 'skein.hostname': 'db1' }, 0],
  [{ 'skein.hostname': 'db2' }, 'spread'],
])('a second copy with the labels %j: %s', (labels, expected) => {
  expect(outcome({ labels }, { hostname: 'db1' })).toBe(expected);
});

it.each<[string, Partial<Keeper>, Partial<Namesake>, Partial<Note> | undefined, unknown]>([
  ['is new beside a stopped one', {}, { isRunning: false }, undefined, 9],
  [
    'has a clock that is behind',
    {},
    { isRunning: false, copy: { of: '', turn: 70 } },
    undefined,
    71,
  ],
  ['restarts as a second', {}, { isRunning: false }, { turn: 0, containerIds: ['c'] }, 0],
  ['returns after a move', {}, { isRunning: false }, { turn: 4, containerIds: ['c'] }, 0],
  ['is created again as the first', {}, {}, { turn: 6, containerIds: ['old'] }, 9],
  ['has served without a turn', {}, { copy: undefined }, { containerIds: ['c'] }, 'stays spread'],
  ['has none beside one with a turn', {}, {}, { containerIds: ['c'] }, 'stays spread'],
  ['replaces the first without a turn', {}, { copy: undefined }, { containerIds: ['old'] }, 9],
  ['replaces the second without a turn', {}, {}, { containerIds: ['old'] }, 0],
])('a copy that %s', (_, own, other, note, expected) => {
  expect(outcome(own, other, note)).toBe(expected);
});

it.each([
  ['volume', '/var/lib/postgresql/data', true, true],
  ['bind', '/etc/pihole', true, true],
  ['bind', '/app/db.sqlite', true, true],
  ['bind', '/running', true, true],
  ['volume', '/data', false, false],
  ['tmpfs', '/data', true, false],
  ['bind', '/var/run/docker.sock', true, false],
  ['bind', '/etc/nginx/nginx.conf', true, false],
  ['bind', '/etc/localtime', true, false],
  ['volume', '/var/log/nginx', true, false],
])('a %s at %s, writable: %s, keeps data: %s', (Type, Destination, RW, expected) => {
  expect(keepsData([{ Type, Destination, RW }])).toBe(expected);
});
