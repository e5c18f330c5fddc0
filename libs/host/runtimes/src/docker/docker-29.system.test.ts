// The agent's client and plans with the answers of Docker 29. They are written from its source (29.0.0 and 29.7.2), not recorded.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { EngineApi } from './engine-api';
import { EngineSocket } from './engine-socket';
import { fixedAddressesOf } from './declared-objects';
import type { WantedNetwork } from '../containers/networks/declarations';
import { declarationFor, planSwarmObjects, type NetworkObject } from './plugin-core';

let folder: string;
let engine: Server;
let api: EngineApi;
/** By the path. A path with an API version has none. */
const answers: Record<string, unknown> = {
  '/info': {
    ServerVersion: '29.7.2',
    Plugins: { Network: ['skein-swarm:latest'] },
    Swarm: { ControlAvailable: false },
  },
};

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-engine-'));
  engine = createServer(({ url = '' }, response) =>
    response.end(`${JSON.stringify(answers[url.replace(/\?.*/, '')])}\n`),
  );
  await once(engine.listen(join(folder, 'engine.sock')), 'listening');
  api = new EngineApi(new EngineSocket(join(folder, 'engine.sock')));
});
afterAll(async () => {
  await api.close();
  engine.close();
  rmSync(folder, { recursive: true });
});

/** A list has no `Containers` any more. */
const listed = (more: object): object => ({
  Id: 'o1',
  Name: 'shop_default',
  Scope: 'local',
  Driver: 'skein',
  Internal: false,
  ConfigFrom: { Network: '' },
  ConfigOnly: false,
  Options: {},
  Labels: {},
  ...more,
});
/** Addresses that are not set are empty, or left out. */
const attachment = (IPAMConfig: object | null): object => ({
  IPAMConfig,
  Links: null,
  Aliases: null,
  DriverOpts: null,
  GwPriority: 0,
  DNSNames: null,
  NetworkID: '',
  EndpointID: '',
  Gateway: '',
  IPAddress: '',
  MacAddress: '',
});

describe('the subnet of a placeholder, which always has a gateway', () => {
  const inPool = { Subnet: '172.28.0.0/16', Gateway: '172.28.0.1' };
  const own = { Subnet: '10.9.0.0/24', Gateway: '10.9.0.1' };
  it.each([
    ['is left to the cluster if the engine may have chosen it', inPool, null, undefined],
    [
      'stays if a container has a fixed address in it',
      inPool,
      { IPv4Address: '172.28.0.9' },
      [{ cidr: inPool.Subnet }],
    ],
    ['stays without the gateway that the engine has added', own, null, [{ cidr: own.Subnet }]],
    [
      'stays without the gateway that the engine has taken from its range',
      { ...own, IPRange: '10.9.0.128/25', Gateway: '10.9.0.128' },
      null,
      [{ cidr: own.Subnet }],
    ],
    [
      'stays with the gateway of the user',
      { ...own, Gateway: '10.9.0.254' },
      null,
      [{ cidr: own.Subnet, gateway: '10.9.0.254' }],
    ],
  ])('%s', async (_, subnet, asked, expected) => {
    answers['/networks'] = [
      listed({ IPAM: { Driver: 'default', Options: null, Config: [subnet] } }),
    ];
    answers['/containers/json'] = [
      {
        Id: 'c1',
        State: 'created',
        Labels: {},
        NetworkSettings: { Networks: { shop_default: attachment(asked) } },
      },
    ];
    const [object] = await api.networks('skein');
    const declared = declarationFor(
      object!,
      await api.info(),
      fixedAddressesOf(await api.containers()),
    );
    expect((declared as { subnets?: object }).subnets).toEqual(expected);
  });
});

it('a template for Swarm mode, which is listed without subnets, is replaced only when they change', async () => {
  const subnetOf = (start: string) => ({
    cidr: `${start}.0/24`,
    gateway: `${start}.1`,
    reserved: {},
  });
  const web: WantedNetwork = {
    id: 'n1',
    name: 'web',
    internal: false,
    labels: {},
    subnets: [subnetOf('10.1.0')],
  };
  const info = await api.info();
  const [first] = planSwarmObjects([web], [], info);
  const { Name, Options, Labels, IPAM } = first?.create as NetworkObject;
  answers['/networks'] = [
    listed({
      Name,
      Options,
      Labels,
      Driver: 'null',
      ConfigOnly: true,
      IPAM: { ...IPAM, Config: null },
    }),
  ];
  const found = await api.networks('null');
  expect(planSwarmObjects([web], found, info)).toEqual([]);
  const grown = { ...web, subnets: [...web.subnets, subnetOf('10.2.0')] };
  expect(planSwarmObjects([grown], found, info)).toMatchObject([{ remove: 'o1' }]);
});

it('a container and an event are read without the fields that were removed', async () => {
  answers['/containers/c1/json'] = {
    Id: 'c1',
    Name: '/db',
    State: { Running: true },
    Config: { Labels: {} },
    NetworkSettings: {
      SandboxKey: '/run/docker/netns/1',
      Ports: { '80/tcp': null },
      Networks: { web: attachment({}) },
    },
  };
  const event = { Type: 'container', Action: 'start', Actor: { ID: 'c1', Attributes: {} } };
  answers['/events'] = { ...event, scope: 'local', time: 1, timeNano: 1e9 };
  expect((await api.container('c1'))?.NetworkSettings).toMatchObject({
    SandboxKey: '/run/docker/netns/1',
    Ports: [],
  });
  const events: object[] = [];
  for await (const each of api.events(new AbortController().signal)) events.push(each);
  expect(events).toMatchObject([event]);
});
