// The way from a share to the answers of the socket, with the agent's feed and the server's catalog, but without their two processes.

import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { Listing } from '@skein/share';
import * as fc from 'fast-check';
import { Catalog, type CatalogUpdate } from './catalog';
import { DiscoveryFeed } from './discovery-feed';
import { answerOf } from './docker-api';
import { Events } from './events';
import { NetworkLists } from './network-lists';

const web: ShareNetwork = {
  id: 'n1',
  name: 'shop-web',
  engineName: 'shop_web',
  vni: 1,
  mtu: 1_450,
  internal: false,
  subnets: [],
  discovery: true,
};
const hidden: ShareNetwork = { ...web, id: 'n2', name: 'hidden', discovery: undefined };
const idOf = (name: string): string => name.padEnd(64, '0');

function endpoint(
  name: string,
  more: Partial<ShareEndpoint> = {},
  listed: Partial<Listing> = {},
): ShareEndpoint {
  const listing = { id: idOf(name), name, image: 'app', createdAt: 0, hasHealthCheck: true };
  return {
    id: `e-${name}`,
    networkId: web.id,
    host: 'h2',
    name,
    aliases: [],
    addresses: ['10.0.0.5/24'],
    mac: '02:42:0a:00:00:05',
    listings: [{ ...listing, labels: { tier: name }, ports: ['80/tcp'], env: [], ...listed }],
    ...more,
  };
}

let catalog: Catalog;
let feed: DiscoveryFeed;
let share: { networks: ShareNetwork[]; endpoints: ShareEndpoint[] };
/** What the server was sent, from its start on. */
let updates: CatalogUpdate[];
let events: string[];

beforeEach(() => {
  [catalog, updates, events] = [new Catalog(), [], []];
  const published = new Events();
  const send = (line: string): void => {
    const { Action, Actor } = JSON.parse(line) as {
      Action: string;
      Actor: { Attributes: { name: string } };
    };
    events.push(`${Action} ${Actor.Attributes.name}`);
  };
  published.subscribe({ sinceMs: undefined, wants: () => true, send }, 0);
  feed = new DiscoveryFeed({
    server: {
      hasSocket: false,
      start: async (whole) => void catalog.apply((updates[0] = whole())),
      send: (update) => {
        if (updates.length === 0) return;
        updates.push(update);
        published.publish(catalog.apply(update), 0);
      },
      stop: () => undefined,
    },
    share: () => ({ hosts: [], ...share }),
    checkSuspects: () => Promise.resolve(),
    time: { after: () => () => undefined } as unknown as Time,
  });
});

async function take(endpoints: ShareEndpoint[], networks = [web, hidden]): Promise<void> {
  share = { networks, endpoints };
  feed.follow(null);
  await feed.started();
}

function ask(target: string, method = 'GET'): { status: number; text: string } {
  const answer = answerOf(method, target, { catalog, hostName: 'h1', hasAgent: () => true });
  return 'wants' in answer
    ? { status: 200, text: '' }
    : { status: answer.status, text: answer.body.join('') };
}

function listed(filters: object = {}): string[] {
  const { text } = ask(
    `/v1.24/containers/json?all=1&filters=${encodeURIComponent(JSON.stringify(filters))}`,
  );
  return (JSON.parse(text) as { Names: string[] }[]).flatMap(({ Names }) => Names).sort();
}

describe('the list', () => {
  it('is whole from the start, and has only the networks with the option', async () => {
    await take([endpoint('a'), endpoint('b'), endpoint('secret', { networkId: hidden.id })]);
    expect(listed()).toEqual(['/a', '/b']);
    expect(JSON.stringify(updates)).not.toContain('secret');
  });

  it('is not served on a host without such a network', async () => {
    await take([endpoint('a', { networkId: hidden.id })], [hidden]);
    expect(updates).toEqual([]);
  });

  it.each<[string, ShareEndpoint]>([
    ['starting', endpoint('b', { unready: 'starting' })],
    ['stopping', endpoint('b', { unready: 'stopping' })],
    ['check_failing', endpoint('b', { failsCheck: true })],
    ['too_large', endpoint('b', { listings: 'too-large' })],
    ['not_reported', endpoint('b', { listings: undefined })],
    ['one_off', endpoint('b', {}, { labels: { 'com.docker.compose.oneoff': 'True' } })],
    ['duplicate_id', endpoint('b', { host: 'h3' }, { id: idOf('a') })],
  ])('leaves a container out as %s', async (reason, other) => {
    await take([endpoint('a'), other], [web]);
    expect(listed()).toEqual(['/a']);
    expect(catalog.rows().map((row) => row.reason)).toEqual([undefined, reason]);
  });

  it('loses the containers of a drained host while their own project has a replica elsewhere', async () => {
    const of = (project: string, name: string, host: string): ShareEndpoint => {
      const labels = { 'com.docker.compose.project': project, 'com.docker.compose.service': 'web' };
      return endpoint(name, { host }, { labels });
    };
    const [drained, other] = [
      [of('shop', 'a', 'h2'), of('blog', 'b', 'h2')],
      of('shop', 'c', 'h3'),
    ];
    await take([...drained, other], [{ ...web, drainedHosts: ['h2'] }]);
    expect(listed()).toEqual(['/b', '/c']);
    feed.follow([{ before: other, after: undefined }]);
    expect(listed()).toEqual(['/a', '/b']);
    feed.follow([{ before: undefined, after: other }]);
    await take([...drained, other]);
    expect(events).toEqual(['die c', 'start a', 'start c', 'die a', 'start a']);
  });

  it('loses the containers of a lost host, and gets them back', async () => {
    await take([endpoint('a'), endpoint('b', { host: 'h3' })]);
    feed.avoid(new Set(['h3']));
    expect(listed()).toEqual(['/a']);
    feed.avoid(new Set());
    expect(events).toEqual(['die b', 'start b']);
  });

  it('follows a change by sending only that container', async () => {
    const [before, after] = [endpoint('a'), endpoint('a', { unready: 'stopping' })];
    await take([before, endpoint('b')]);
    feed.follow([{ before, after }]);
    expect(updates.at(-1)).toEqual({ put: [after], removed: [] });
    expect(events).toEqual(['die a']);
    expect(ask(`/containers/${idOf('a')}/json`).text).toContain('"Running":false');
  });

  it.each([
    [{ label: ['tier=a'] }, ['/a']],
    [{ label: { tier: true, other: true } }, []],
    [{ name: ['^/b$'] }, ['/b']],
    [{ network: ['shop_web'], health: ['healthy'] }, ['/a', '/b']],
  ])('is filtered by %j', async (filters, names) => {
    await take([endpoint('a'), endpoint('b')]);
    expect(listed(filters)).toEqual(names);
  });
});

it('shows only the variables that the network names now', async () => {
  const env = ['VIRTUAL_HOST=a.test', 'VIRTUAL_HOST_KEY=secret'];
  await take([endpoint('a', {}, { env })], [{ ...web, discoveryEnv: 'VIRTUAL_HOST' }]);
  expect(ask('/containers/a/json').text).toContain('"Env":["VIRTUAL_HOST=a.test"]');
});

it('shows NETWORK_ACCESS with VIRTUAL_HOST, since a site would be public without it', async () => {
  const env = ['VIRTUAL_HOST=a.test', 'NETWORK_ACCESS=internal'];
  await take([endpoint('a', {}, { env })], [{ ...web, discoveryEnv: 'VIRTUAL_HOST' }]);
  expect(ask('/containers/a/json').text).toContain(`"Env":${JSON.stringify(env)}`);
});

it('has a list for each network, without the containers of the others', async () => {
  const catalogs = new Map<string, Catalog>();
  const lists = new NetworkLists((name, first) => {
    const own = new Catalog();
    own.apply(first);
    catalogs.set(name, own);
    return { apply: (update) => void own.apply(update), close: () => void catalogs.delete(name) };
  });
  const listed = (): string[] => {
    for (const update of updates.splice(0, Infinity, {})) lists.apply(update);
    return [...catalogs].map(
      ([name, { offered }]) => `${name}: ${offered.map((each) => each.name)}`,
    );
  };
  const open = { ...hidden, name: 'open', discovery: true };
  const all = [
    endpoint('a'),
    endpoint('b', { networkId: open.id }),
    endpoint('c', { networkId: open.id, host: 'h3' }),
  ];
  await take(all);
  feed.avoid(new Set(['h3']));
  expect(listed()).toEqual(['shop-web: a']);
  await take(all, [web, open]);
  feed.follow([{ before: undefined, after: endpoint('d') }]);
  expect(listed()).toEqual(['shop-web: a,d', 'open: b']);
  await take(all, [open]);
  expect(listed()).toEqual(['open: b']);
});

it('answers any request in the form of Docker, and refuses all that is not a read', async () => {
  await take([endpoint('a')]);
  const one = fc.constantFrom;
  const name = fc.oneof(
    one('a', 'shop_web', '..', '%', '__proto__', ''),
    fc.string({ unit: 'binary' }),
  );
  const path = fc.oneof(
    one('/containers/json', '/events', '/networks', '/info', '/images/json', '/containers/a/kill'),
    name.chain((text) => one(`/containers/${text}/json`, `/networks/${text}`, text)),
  );
  const key = one('name', 'label', 'id', 'network', 'expose', 'type', 'constructor', '__proto__');
  const filters = fc.oneof(
    fc.json(),
    fc.string(),
    fc
      .dictionary(key, fc.oneof(fc.array(name), fc.jsonValue()))
      .map((each) => JSON.stringify(each)),
  );
  const query = fc.record({ filters, limit: name, since: name }, { requiredKeys: [] });
  const statuses = new Set<number>();
  const request = [
    one('GET', 'GET', 'POST', 'DELETE'),
    one('', '/v1.12', '/v9.99'),
    path,
    query,
  ] as const;
  const holds = fc.property(...request, (method, version, route, fields) => {
    const { status, text } = ask(
      `${version}${route}?${String(new URLSearchParams(fields))}`,
      method,
    );
    statuses.add(status);
    if (method !== 'GET') expect(status).toBe(403);
    if (status !== 200) expect(JSON.parse(text)).toEqual({ message: expect.any(String) });
  });
  await fc.assert(holds, { seed: 1, numRuns: 5_000 });
  expect([...statuses].sort()).toEqual([200, 400, 403, 404]);
});
