// The rule of where a service runs (P16).

import { expect, it } from '@jest/globals';
import { claimOf, type Claimant } from './claims';
import { afterMove, lastMove, place, type Placed } from './placement';
import type { Placement } from './placement-schema';

const db = { name: 'db', project: 'shop' };
const on = (host: string, more: Partial<Placement> = {}): Placed => ({
  host,
  placement: { ...db, since: 5, moves: 0, ...more },
});
const labelsOfHosts: Record<string, Record<string, string>> = {
  h1: { zone: 'a', ssd: '' },
  h2: { zone: 'a' },
  h3: { zone: 'b' },
};
const facts = {
  isSpread: false,
  hostOf: (id: string) => ({ name: `name-of-${id}`, labels: labelsOfHosts[id] }),
};

it.each([
  ['nobody has it', undefined, [], undefined],
  ['h1 has it', undefined, [on('h1')], ['h1']],
  ['only another project has its name', undefined, [on('h1', { project: 'blog' })], undefined],
  ['h1 and h2 have it already', undefined, [on('h1'), on('h2')], undefined],
  ['h1 has it, and the label names both', ' H1 ,h2', [on('h1')], undefined],
  ['h1 has it, and the label has spaces', 'h1 name-of-h2', [on('h1')], undefined],
  ['h3 has it, and the label lacks h3', 'h1,h2', [on('h3')], ['h3']],
  ['the label lacks h2', 'h1', [], []],
  ['the label lacks h2, which has it', 'h1', [on('h2')], undefined],
  ['the label selects h1 and h2', 'zone=a', [on('h1')], undefined],
  ['the label selects only h1', 'zone=a,ssd', [on('h1')], ['h1']],
  ['the label does not select h3', 'zone=a', [on('h3')], ['h3']],
  ['it is spread', '*', [on('h1'), on('h3')], undefined],
  ['it was moved to h2', undefined, [on('h1', { belongsTo: ['h2'] })], undefined],
  ['it was moved to h3', undefined, [on('h1', { belongsTo: ['h3'] })], ['h3']],
  ['it was moved from h2', undefined, [on('h2', { belongsTo: ['h1'] })], ['h1']],
  ['h2 has only a second copy', undefined, [on('h2', { belongsTo: [] })], []],
  ['a new label admits the second copy', 'h1,h2', [on('h2', { belongsTo: ['h1'] })], undefined],
])('a start on h2 when %s', (_, hosts, namesakes, belongsTo) => {
  expect(place({ ...db, hosts }, 'h2', { ...facts, namesakes }).belongsTo).toEqual(belongsTo);
});

it('the option spread of a network admits all hosts', () => {
  expect(place(db, 'h2', { isSpread: true, namesakes: [on('h1')] }).belongsTo).toBeUndefined();
});

it('a service keeps its age and the name of its record', () => {
  const blog = { ...db, project: 'blog' };
  const first = place(blog, 'h2', { ...facts, namesakes: [on('h1')], revision: 9 });
  expect(first).toMatchObject({ since: 9, isQualified: true });
  const namesakes = [{ host: 'h2', placement: first }];
  expect(place(blog, 'h2', { ...facts, namesakes, revision: 20 })).toEqual(first);
});

it('a move displaces each container whose label does not admit both hosts', () => {
  const members = [on('h1'), on('h2', { belongsTo: ['h1'] }), on('h3', { hosts: 'h2,h3' })];
  const moved = members.map((member) => ({
    ...member,
    placement: afterMove(member, { to: 'h2', moves: 1 }, facts),
  }));
  expect(moved.map(({ placement }) => placement.belongsTo)).toEqual([['h2'], undefined, undefined]);
  expect(lastMove([...members, ...moved.slice(0, 1)])).toEqual({ to: 'h2', moves: 1 });
});

const compose = { 'com.docker.compose.project': 'Shop', 'com.docker.compose.service': 'db' };
const ofDocker = { name: 'shop-db-1', engine: 'docker' } as const;

it.each<[string, Partial<Claimant>, object | undefined]>([
  ['Compose', { labels: compose }, db],
  ['docker run', { labels: {} }, { name: 'shop-db-1' }],
  ['a name that another host has', { shared: { name: 'pg', aliases: [] } }, { name: 'pg' }],
  ['skein.spread', { labels: { ...compose, 'skein.spread': ' YES ' } }, { ...db, hosts: '*' }],
  ['skein.spread=false', { labels: { ...compose, 'skein.spread': 'false' } }, db],
  ['an empty skein.hosts', { labels: { ...compose, 'skein.hosts': ' ' } }, db],
  [
    'both labels',
    { labels: { ...compose, 'skein.spread': 'true', 'skein.hosts': 'h1' } },
    { ...db, hosts: 'h1' },
  ],
  ['a check', { labels: { ...compose, 'skein.service.check': 'tcp:80' } }, db],
  ['skein.differs-by-host', { labels: { ...compose, 'skein.differs-by-host': 'true' } }, db],
  [
    'compose run',
    { labels: { ...compose, 'com.docker.compose.oneoff': 'True' } },
    { ...db, hosts: '*', isOneOff: true },
  ],
  ['Nomad', { engine: undefined, container: { runtime: 'cni' } }, undefined],
  [
    'Swarm',
    { service: 'shop_db', labels: { 'com.docker.stack.namespace': 'shop' } },
    { ...db, hosts: '*' },
  ],
])('the claim of a container of %s', (_, container, claim) => {
  expect(claimOf({ ...ofDocker, ...container })).toEqual(claim);
});
