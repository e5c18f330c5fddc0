// What a name means where projects share networks, and while its containers do not run (P16).

import { expect, it } from '@jest/globals';
import { ownedNamesOf, type NamedEndpoint } from './zone-index';
import { RefusedSearches } from './refused-searches';
import { lookUp, type View } from './view';
import { Zone } from './zone';

type Fields = Partial<NamedEndpoint>;

/** The container has the address 10.1.0.N. */
function container(number: number, project: string | undefined, fields: Fields): NamedEndpoint {
  return {
    name: `c${number}`,
    aliases: [],
    project,
    addresses: [`10.1.0.${number}/24`],
    ...fields,
  };
}

const client = (project?: string, fields: Fields = {}) =>
  container(99, project, { sandbox: { netns: 'client' }, ...fields });
const zoneOf = (name: string, ...endpoints: NamedEndpoint[]): Zone =>
  new Zone({ name, subnets: [], hasAutoServices: true }, endpoints);

function ask(name: string, [home, ...others]: Zone[], more: Partial<View> = {}): string {
  const view = { home: home ?? null, others, forwards: true, asker: 'client', ...more };
  const answer = lookUp({ name, type: 'A' }, view, 0);
  if (answer.code === 'unserved') return `only on a bridge: ${answer.onBridge}`;
  return answer.code === 'found'
    ? answer.records.map(({ data }) => data.slice(7)).join()
    : answer.code;
}

const since = (revision: number): Fields => ({ placement: { name: 'any', since: revision } });
const ofShop = container(1, 'shop', { service: 'app', ...since(1) });
const ofBlog = container(2, 'blog', { service: 'app.blog', plainName: 'app', ...since(2) });

it.each([
  ['shop', 'app', '1'],
  ['blog', 'app', '2'],
  ['blog', 'APP.proxy', '2'],
  ['blog', 'tasks.app', '2'],
  ['blog', 'app.shop', '1'],
  ['wiki', 'app', '1'],
  [undefined, 'app', '1'],
  [undefined, 'app.blog.proxy', '2'],
  [undefined, 'app.blog.skein.internal', '2'],
  [undefined, 'app.wiki', 'forward'],
])('in a shared network, a client of %s finds %s at %s', (project, name, expected) => {
  expect(ask(name, [zoneOf('proxy', ofShop, ofBlog, client(project))])).toBe(expected);
});

it("a client's own service wins over the name of another project's container", () => {
  const named = container(2, 'blog', { name: 'app' });
  expect(ask('app', [zoneOf('proxy', ofShop, named, client('shop'))])).toBe('1');
});

it("a client's own project wins over the alphabet, also while its service is stopped", () => {
  const own = container(3, 'wiki', { service: 'app' });
  const zones = [zoneOf('proxy', ofShop, client('wiki')), zoneOf('wiki', own, client('wiki'))];
  expect(ask('app', zones)).toBe('3');
  zones[1]?.remove(own);
  zones[1]?.stopped.replace([ownedNamesOf(own)]);
  expect(ask('app', zones)).toBe('only on a bridge: app');
});

it("a client's own project wins on a bridge", () => {
  const bridges = { subnets: [], ownNames: { app: 'wiki_default' } };
  const zones = [zoneOf('proxy', ofShop, client('wiki'))];
  expect(ask('app', zones, { bridges })).toBe('only on a bridge: app.wiki_default');
  expect(ask('constructor', zones, { bridges })).toBe('forward');
});

it('a plain name stays with the oldest service while that is stopped, and then passes on', () => {
  const zone = zoneOf('proxy', ofBlog, client());
  zone.stopped.replace([ownedNamesOf(ofShop)]);
  expect(ask('app', [zone])).toBe('only on a bridge: app');
  zone.stopped.replace([]);
  expect(ask('app', [zone])).toBe('2');
  zone.add({ ...ofShop, ...since(3) });
  expect(ask('app', [zone])).toBe('2');
});

it('the oldest service has a plain name across the networks of a client', () => {
  const later = container(3, 'wiki', { service: 'app', ...since(3) });
  expect(ask('app', [zoneOf('a', later, client()), zoneOf('b', ofShop, client())])).toBe('1');
});

it.each(['db', 'db.shop', 'db.front', 'c1'])('%s is not forwarded during a redeploy', (name) => {
  const zone = zoneOf('front', client());
  zone.stopped.noteEnded(ownedNamesOf(container(1, 'shop', { service: 'db' })), 0);
  zone.stopped.forgetOld(59_000);
  expect(ask(name, [zone])).toBe(`only on a bridge: ${name}`);
  zone.stopped.forgetOld(60_000);
  expect(ask(name, [zone])).toBe('forward');
});

it.each([
  { placement: { name: 'db', since: 1, belongsTo: ['h2'] } },
  { copy: { of: 'db.shop', turn: 0 } },
])('no name leads to a second copy, which has %j', (mark) => {
  const copy = (number: number, more: Fields = {}) =>
    container(number, 'shop', { service: 'db', aliases: ['pg'], ...more });
  const zone = zoneOf('shop', copy(1, mark), copy(2), client('shop'));
  expect(['db', 'pg', 'tasks.db'].map((name) => ask(name, [zone]))).toEqual(['2', '2', '2']);
  expect(ask('db', [zoneOf('shop', copy(1, mark), client('shop'))])).toBe('only on a bridge: db');
});

it('a second copy is still found by its id, as the proxy of a deploy tool needs it', () => {
  const second = container(1, undefined, {
    aliases: ['0123456789ab'],
    copy: { of: 'c1', turn: 0 },
  });
  expect(ask('0123456789ab', [zoneOf('kamal', second)])).toBe('1');
});

it('the name of a container leads to its service address if a label asks for one', () => {
  const zone = zoneOf('shop', container(1, undefined, { name: 'app', wantsAddress: true }));
  expect(ask('app', [zone])).toBe('1');
  zone.putService({ name: 'app', addresses: ['10.1.0.191'], serving: ['10.1.0.1'] });
  expect(ask('app', [zone])).toBe('191');
});

it('a stopped name is not found with a search domain of its client either', () => {
  const searches = new RefusedSearches();
  const stopped = { code: 'unserved', name: 'db', onBridge: 'db', vacant: undefined } as const;
  searches.check('client', 'db', stopped, 0);
  const codeOf = (asker: string, name: string, atMs: number) =>
    searches.check(asker, name, { code: 'forward' }, atMs).code;
  expect(codeOf('client', 'DB.corp.example', 1)).toBe('nameUnknown');
  expect(codeOf('client', 'dbx.example', 1)).toBe('forward');
  expect(codeOf('other', 'db.corp.example', 1)).toBe('forward');
  expect(codeOf('client', 'db.corp.example', 2_000)).toBe('forward');
});

it.each<[string, Fields]>([
  ['container name', { name: 'ep-2', sharedName: 'store', aliases: ['store'] }],
  ['hostname', { hostname: 'store', aliases: ['store'] }],
])('a %s that another project had first leads only its own project to it', (_, names) => {
  const owner = { ...ofShop, name: 'store' };
  const later = container(2, 'blog', { service: 'queue', ...since(2), ...names });
  const zone = (project?: string) => zoneOf('proxy', owner, later, client(project));
  const projects = [undefined, 'wiki', 'shop', 'blog'];
  expect(projects.map((project) => ask('store', [zone(project)]))).toEqual(['1', '1', '1', '2']);
  expect(ask('store.blog', [zone()])).toBe('2');
});

it('an alias that somebody has written is shared by all projects', () => {
  const one = { ...ofShop, aliases: ['site'] };
  const other = { ...ofBlog, aliases: ['site'] };
  expect(ask('site', [zoneOf('proxy', one!, other!, client('shop'))])).toBe('1,2');
});

it("a client's own alias wins over the service of another project", () => {
  const own = container(3, 'wiki', { service: 'php', aliases: ['app'], ...since(3) });
  expect(ask('app', [zoneOf('proxy', ofShop, own, client('wiki'))])).toBe('3');
  const zone = zoneOf('proxy', ofShop, client('wiki'));
  zone.stopped.replace([ownedNamesOf(own)]);
  expect(ask('app', [zone])).toBe('only on a bridge: app');
});

it("a member's hostname does not lead to the address of its service while it is stopped", () => {
  const member = container(1, 'shop', { service: 'db1', aliases: ['db1'], hostname: 'db1' });
  const answerWith = (endpoints: NamedEndpoint[], stopped: NamedEndpoint[] = []): string => {
    const zone = zoneOf('shop', client('shop'), ...endpoints);
    zone.putService({ name: 'db1', addresses: ['10.1.0.200'], serving: [] });
    zone.stopped.replace(stopped.map(ownedNamesOf));
    return ask('db1', [zone]);
  };
  expect(answerWith([member])).toBe('1');
  expect(answerWith([{ ...member, isHostDown: true }])).toBe('1');
  expect(answerWith([{ ...member, unready: 'stopped' }])).not.toBe('200');
  expect(answerWith([], [member])).toBe('only on a bridge: db1');
  expect(answerWith([{ ...member, hostname: undefined, unready: 'stopped' }])).toBe('200');
});
