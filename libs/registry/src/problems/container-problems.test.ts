import { describe, expect, it } from '@jest/globals';
import { dockerNetworkLabel } from '@skein/share';
import type { EntryState, NetworkEntry } from '../state/entries';
import { containerProblems, unmetDependencies } from './container-problems';

const hosts: Record<string, object> = {
  h1: { id: 'h1', name: 'one', state: 'up' },
  h2: { id: 'h2', name: 'two', state: 'up' },
  h3: { id: 'h3', name: 'three', state: 'down' },
};

function stateOf(given: readonly object[], networks: readonly object[] = []): EntryState {
  const endpoints = given.map((fields, at) => {
    const usual = { id: `e${at}`, name: `ep-${at}`, networkId: 'n1', host: 'h1' };
    return {
      ...usual,
      service: undefined as string | undefined,
      aliases: [],
      labels: {},
      ...fields,
    };
  });
  const inNetwork = (id: string) => endpoints.filter(({ networkId }) => networkId === id);
  const byId = (some: typeof endpoints) => new Map(some.map((one) => [one.id, one]));
  return {
    host: (id: string) => hosts[id],
    networks: () => networks,
    network: (id: string) => (networks as NetworkEntry[]).find((network) => network.id === id),
    endpoint: (id: string) => byId(endpoints).get(id),
    endpointsOf: (id: string) => byId(inNetwork(id)),
    keptOf: () => new Map(),
    holderOf: (id: string, name: string) => inNetwork(id).find(({ service }) => service === name),
    servicesOf: () => new Map(),
    hostsOf: (id: string) => ({ ids: () => inNetwork(id).map(({ host }) => host) }),
    endpointsOn: (id: string, on: string) => inNetwork(id).filter(({ host }) => host === on).length,
    policyOf: () => undefined,
  } as unknown as EntryState;
}

function detailsOf(code: string, endpoints: readonly object[], options: object = {}): string[] {
  const network = { id: 'n1', name: 'shop', outbound: true, ...options } as NetworkEntry;
  const problems = containerProblems(stateOf(endpoints), network);
  return problems.filter((problem) => problem.code === code).map(({ detail }) => detail);
}

const labels = { 'skein.hostname': 'db1' };

it.each([
  ['on another host', { host: 'h2' }, 1],
  ['on the same host', { host: 'h1' }, 0],
  ['on a host that is down', { host: 'h3' }, 0],
  [
    'of another project',
    { host: 'h2', labels: { ...labels, 'com.docker.compose.project': 'b' } },
    0,
  ],
  ['that is stopping', { host: 'h2', unready: 'stopping' }, 0],
  ['of compose run', { host: 'h2', labels: { ...labels, 'com.docker.compose.oneoff': 'True' } }, 0],
])('a second container with a hostname %s', (_, second, count) => {
  expect(detailsOf('hostname_twice', [{ labels }, { labels, ...second }])).toEqual(
    Array(count).fill(expect.stringContaining('The hostname db1 runs on both h1 and h2')),
  );
});

it.each([
  ['no label', 'h2', undefined, 1],
  ['no label', 'h1', undefined, 0],
  ['a label for both', 'h2', 'h1,h2', 0],
  ['a label for another', 'h1', 'h2', 1],
])('advises the label for a service with %s on h1 and %s', (_, host, hosts, count) => {
  const placement = { name: 'db', since: 1, hosts };
  const member = { placement, container: { runtime: 'docker', id: 'c' } };
  expect(detailsOf('data_spread', [member, { ...member, host }])).toHaveLength(count);
});

it('names a paused container that is in no service', () => {
  const endpoints = [
    { name: 'db', unready: 'paused' },
    { service: 'web', unready: 'paused' },
  ];
  expect(detailsOf('container_paused', endpoints)).toEqual([
    expect.stringMatching(/^db on one is paused/),
  ]);
});

it('names a mistyped label', () => {
  const endpoints = [{ name: 'web-1', labels: { 'skein.publsh': '80:80' } }];
  expect(detailsOf('label_ignored', endpoints)).toEqual([
    expect.stringMatching(/^web-1 on one: .*skein\.publsh/),
  ]);
});

describe('containers with -p', () => {
  const ports = { 'skein.ports': '8080:80/tcp' };
  const endpoints = [
    { name: 'web', labels: ports, container: { runtime: 'docker', id: 'a' } },
    { name: 'db', container: { runtime: 'docker', id: 'b' } },
    { name: 'pod', labels: ports, container: { runtime: 'podman', id: 'c' } },
  ];

  it.each([
    [{}, '--confined'],
    [{ policy: 'audit' }, '--confined'],
    [{ outbound: false }, '--confined --outbound'],
  ])('have a second address in a network with %j', (options, flags) => {
    const pattern = new RegExp(`-p \\(web\\) .*\`skein network update shop ${flags}\`$`);
    expect(detailsOf('second_address', endpoints, options)).toEqual([
      expect.stringMatching(pattern),
    ]);
    expect(detailsOf('second_address', endpoints.slice(1), options)).toEqual([]);
  });

  it.each([{ confined: true }, { internal: true }, { policy: 'deny' }])(
    'get no such warning in a network with %j',
    (options) => expect(detailsOf('second_address', endpoints, options)).toEqual([]),
  );
});

describe('a project that depends on a service that it lacks', () => {
  const networks = ['shop', 'shop-v2'].map((project, at) => {
    const name = `${project}_default`;
    return { id: `n${at + 1}`, name, labels: { [dockerNetworkLabel]: name } };
  });
  const of = (project: string, service: string, host: string) => ({
    name: `${project}-${service}-1`,
    networkId: project === 'shop' ? 'n1' : 'n2',
    service,
    host,
    labels: {
      'com.docker.compose.project': project,
      'com.docker.compose.depends_on': service === 'web' ? 'db:service_started:false' : '',
    },
  });
  const [db, web] = [of('shop', 'db', 'h1'), of('shop', 'web', 'h1')];

  it('is split if another host has it in a folder of another name', () => {
    const state = stateOf([db, web, of('shop-v2', 'web', 'h2')], networks);
    const told = /^shop-v2-web-1 on two depends on db.* shop-db-1 on one .* project shop,/;
    expect(unmetDependencies(state)).toMatchObject([
      { code: 'project_split', subject: 'shop-v2_default', detail: expect.stringMatching(told) },
    ]);
  });

  it.each([
    ['runs on the same host', [db, web, of('shop-v2', 'web', 'h1')]],
    ['is another application', [db, of('shop-v2', 'web', 'h2')]],
  ])('is not split if the other project %s', (_, endpoints) => {
    expect(unmetDependencies(stateOf(endpoints, networks))).toEqual([]);
  });
});
