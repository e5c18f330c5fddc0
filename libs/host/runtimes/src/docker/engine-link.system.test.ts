// The link to the Docker engine, with a simulated engine.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { GivenHost } from '../../test/given-host';
import { EngineLink } from './engine-link';
import { EngineSocket } from './engine-socket';
import { UsedNetworks } from '../containers/networks/used-networks';
import type { Enrolment } from '../containers/networks/enrolment';
import { PluginState } from './plugin-core';

let folder: string;
let engine: Server;
let link: EngineLink;
let version: string;
/** How often the engine's state was read. */
let comparisons = 0;
let asked: object[];
/** The container's endpoint in the host's share. */
let stored: Partial<ShareEndpoint> | undefined;
/** What the engine reports of the container in addition. */
let inspected: { State?: object; Config?: object };
let events: ServerResponse | undefined;
/** Networks of the container, by the ids of the engine's objects. */
let networks: string[];
let state: string;
let labels: Record<string, string>;
/** Ids of the endpoints that were released. */
let released: string[];
/** The containers for which the network `vault` lists its endpoint. Undefined: the engine fails to tell. */
let members: string[] | undefined;
let pluginState: PluginState;

const startedAt = new Date(Date.now() - 3_600_000);
const mac = '02:00:00:00:00:01';

const container = () => ({
  Id: 'c1',
  Name: '/My_db',
  State: { Running: state !== 'exited', Pid: 0, StartedAt: startedAt, ...inspected.State },
  Config: { Labels: labels, ...inspected.Config },
  NetworkSettings: {
    Networks: Object.fromEntries(
      networks.map((id) => [
        id,
        {
          NetworkID: id,
          EndpointID: `e-${id}`,
          MacAddress: mac,
          Aliases: ['Db'],
          DNSNames: ['My_db', 'ledger'],
        },
      ]),
    ),
  },
});

let onInspection: (() => void) | undefined;

beforeEach(async () => {
  onInspection = undefined;
  folder = mkdtempSync(join(tmpdir(), 'skein-engine-'));
  [released, state, labels] = [[], 'running', {}];
  [stored, inspected, events] = [undefined, {}, undefined];
  [version, networks, members] = ['28.5.2', ['vault'], []];
  engine = createServer((request, response) => {
    const path = request.url?.split('?')[0];
    if (path === '/info') comparisons += 1;
    if (path === '/events') {
      response.flushHeaders();
      events = response;
      return;
    }
    const object = (id: string) => ({
      Id: id,
      Name: id,
      Driver: 'skein',
      IPAM: { Driver: 'skein' },
      Options: { net: id },
    });
    const answers: Record<string, unknown> = {
      '/info': { ServerVersion: version },
      '/networks': [object('vault'), object('open')],
      '/networks/open': { Containers: {} },
      '/networks/vault': members && {
        Containers: Object.fromEntries(
          members.map((Name) => [Name, { Name, EndpointID: 'e-vault' }]),
        ),
      },
      '/containers/json': [{ ...container(), Names: ['/My_db'], State: state, Labels: labels }],
      '/containers/c1/json': container(),
    };
    if (!Object.hasOwn(answers, path ?? '')) response.statusCode = 404;
    if (path === '/containers/c1/json') onInspection?.();
    response.end(JSON.stringify(answers[path ?? '']));
  });
  const socket = join(folder, 'engine.sock');
  await new Promise<void>((resolve) => engine.listen(socket, resolve));
  pluginState = new PluginState();
  for (const network of ['vault', 'open']) {
    pluginState.put({
      id: `own-${network}`,
      network,
      mac,
      addresses: ['10.1.0.5/24'],
      engineId: `e-${network}`,
      isClaimed: false,
      isReleased: false,
      isPlugged: true,
    });
  }
  const committed = [
    {
      id: 'own-vault',
      networkId: 'vault',
      host: 'h1',
      engine: 'docker',
      mac,
      addresses: [],
      name: 'ep-1',
      aliases: [],
    },
  ];
  const find = (id: string) => (id === '' ? undefined : { id, internal: id === 'vault' });
  const enrolment = { networks: null, find, onChange: () => undefined } as unknown as Enrolment;
  const host = new GivenHost();
  const { endpoints } = host;
  host.endpointsInShare = committed as Partial<ShareEndpoint>[];
  asked = host.described;
  Object.assign(endpoints.side, {
    committed: (id: string) => (id === 'own-vault' ? (stored ?? committed[0]) : undefined),
  });
  const file = { read: () => undefined, write: () => undefined };
  link = new EngineLink({
    hostId: 'h1',
    connectToEngine: (connections) => new EngineSocket(socket, connections),
    sandboxes: { isNamespace: () => false, areShared: () => true, routesField: async () => ({}) },
    pluginState,
    mustSave: () => undefined,
    logger: silentLogger,
    endpoints,
    enrolment,
    usedNetworks: new UsedNetworks({ hostId: 'h1', bootId: 'b1', endpoints, enrolment, file }),
    release: async (id) => void released.push(id),
    isAttaching: () => false,
    time: systemTime,
    save: () => undefined,
  });
});
afterEach(async () => {
  await link.stop();
  engine.closeAllConnections();
  engine.close();
  rmSync(folder, { recursive: true });
});

/** Resolves after a whole comparison with the engine. */
async function compared(): Promise<void> {
  const before = comparisons;
  link.sync.compare();
  while (comparisons < before + 2) {
    await turn();
    link.sync.compare();
  }
}

it('sends all names by which the engine resolves a container', async () => {
  [version, networks] = ['28.5.2', ['vault']];
  link.sync.connect();
  while (asked.length === 0) await turn();
  expect(asked[0]).toMatchObject({ name: 'my_db', aliases: ['db', 'ledger'] });
});

it('sends a description again until the share has it', async () => {
  stored = { name: 'ep-1', aliases: [] };
  link.sync.connect();
  await compared();
  await compared();
  expect(asked.length).toBeGreaterThan(1);
  stored = { name: 'my_db', aliases: ['db', 'ledger'] };
  await compared();
  const before = asked.length;
  await compared();
  expect(asked).toHaveLength(before);
});

it.each([
  ['starting', { Health: { Status: 'starting' } }, {}],
  ['unhealthy', { Health: { Status: 'unhealthy' } }, {}],
  ['ready', { Health: { Status: 'healthy' } }, {}],
  ['ready', { Health: { Status: 'starting' } }, { 'skein.health': 'ignore' }],
  ['paused', { Paused: true, Health: { Status: 'unhealthy' } }, {}],
])('reports a container as %s without an event: %j %j', async (readiness, State, given) => {
  [inspected, labels] = [{ State }, given];
  link.sync.connect();
  await compared();
  expect(asked.at(-1)).toMatchObject({ readiness });
});

it.each([
  ['stopping', 'SIGTERM', 15, 0, {}],
  ['ready', 'SIGHUP', 1, 0, {}],
  ['ready', 'SIGQUIT', 3, 0, {}],
  ['stopping', 'its own stop signal', 3, 0, { StopSignal: 'SIGQUIT' }],
  ['stopping', 'the stop signal of systemd', 37, 0, { StopSignal: 'RTMIN+3' }],
  ['ready', 'a signal that it has ignored', 15, 600, {}],
  ['stopping', 'a signal within its own timeout', 15, 600, { StopTimeout: 900 }],
  ['ready', 'a signal before its start', 15, 4_000, { StopTimeout: 9_000 }],
])('reports a container as %s after %s', async (readiness, _, signal, ageSeconds, Config) => {
  inspected = { Config };
  link.sync.connect();
  await compared();
  const Actor = { ID: 'c1', Attributes: { signal: String(signal) } };
  const timeNano = (Date.now() - ageSeconds * 1_000) * 1e6;
  const before = comparisons;
  // The last event starts a comparison, which shows that the others were read.
  for (const event of [
    ...[
      { Type: 'container', Action: 'start', Actor, timeNano: startedAt.getTime() * 1e6 },
      { Type: 'container', Action: 'kill', Actor, timeNano },
    ].toSorted((one, other) => one.timeNano - other.timeNano),
    { Type: 'network', Action: 'create', Actor: { ID: 'n', Attributes: { type: 'skein' } } },
  ]) {
    events?.write(`${JSON.stringify(event)}\n`);
  }
  while (comparisons === before) await turn();
  await compared();
  expect(asked.at(-1)).toMatchObject({ readiness });
});

it('reports a paused container without inspecting it, which the engine may never answer', async () => {
  [state, stored] = ['paused', { sandbox: { netns: '/run/docker/netns/1' } }];
  link.sync.connect();
  await compared();
  expect(asked[0]).toEqual({
    host: 'h1',
    network: 'vault',
    endpointId: 'own-vault',
    readiness: 'paused',
  });
});

it('knows from the share that a container is stopping, after a restart of the agent', async () => {
  stored = { name: 'my_db', aliases: ['db', 'ledger'], unready: 'stopping' };
  link.sync.connect();
  await compared();
  expect(asked).toMatchObject([{ readiness: 'stopping' }]);
});

it('reports a container as stopped whose endpoint the engine has not released', async () => {
  members = ['My_db'];
  [state, stored] = ['exited', { sandbox: { netns: '/run/docker/netns/1' } }];
  link.sync.connect();
  await compared();
  expect(asked[0]).toMatchObject({ endpointId: 'own-vault', readiness: 'stopped' });
});

it('restores an endpoint that a lost file had, but not one that the engine has just deleted', async () => {
  pluginState.holds.delete('own-vault');
  pluginState.bindings.set('vault', { network: 'vault', claims: false });
  link.sync.connect();
  await compared();
  expect(pluginState.holds.get('own-vault')?.engineId).toBe('e-vault');
  pluginState.holds.delete('own-vault');
  await compared();
  expect(pluginState.holds.has('own-vault')).toBe(false);
});

it('releases the endpoints of an ended task of Docker Swarm, but not those of a container that may start again', async () => {
  [state, members] = ['exited', ['My_db']];
  await link.leftoverSearch.rounds.run();
  expect(released).toEqual([]);
  labels = { 'com.docker.swarm.task.id': 't1' };
  link.sync.connect();
  while (released.length === 0) await turn();
  expect(released).toContain('own-vault');
});

it.each([
  ['keeps the endpoint of a container whose start takes minutes', ['My_db'], []],
  ['releases an endpoint that its network lists for a removed container', ['gone'], ['own-vault']],
  ['keeps an endpoint while the engine does not tell whether it has it', undefined, []],
  ['releases an endpoint that neither a container nor its network has', [], ['own-vault']],
])('%s', async (_, listed, expected) => {
  [networks, state, members] = [[], 'created', listed];
  await link.leftoverSearch.rounds.run();
  expect(released).toEqual(expected);
});

it('leaves the release of an address to a stop that still holds the lock', async () => {
  [networks, state] = [[], 'exited'];
  pluginState.put({ ...pluginState.holds.get('own-vault')!, isPlugged: true });
  onInspection = () => pluginState.holds.delete('own-vault');
  await link.leftoverSearch.rounds.run();
  expect(released).toEqual([]);
});

it.each([
  ['keeps an address whose start goes on while the engine holds its lock', true, []],
  ['releases an address that no start has used', false, ['own-vault']],
])('%s', async (_, goesOn, expected) => {
  [networks, state] = [[], 'created'];
  pluginState.put({ ...pluginState.holds.get('own-vault')!, isPlugged: false });
  if (goesOn) onInspection = () => (members = ['My_db']);
  await link.leftoverSearch.rounds.run();
  expect(released).toEqual(expected);
});
