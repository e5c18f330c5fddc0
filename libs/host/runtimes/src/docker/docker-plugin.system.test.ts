// The Docker plugin with its real socket and file, and a simulated registry.

import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { attachOwnContract, detachOwnContract, SkeinError } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { Enrolment } from '../containers/networks/enrolment';
import { DockerPlugin } from './docker-plugin';
import { systemPorts } from './system-ports';
import { EngineApi } from './engine-api';
import { StartingContainers } from './starting-containers';

let folder: string;
let plugin: DockerPlugin;
let host: ReturnType<typeof withGivenRegistry>;
/** Errors of the next attaches. After these, the pool is exhausted. */
let errors: SkeinError[];
/** If set, each attach succeeds with this endpoint. */
let granted: object | undefined;
/** Ids of endpoints in the requests to the registry. */
let attached: string[];
let detached: string[];
let nowMs: number;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-plugin-'));
  [attached, detached, errors, granted] = [[], [], [], undefined];
  const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }];
  const share = { hosts: [], endpoints: [], networks: [{ id: 'n1', name: 'web', subnets }] };
  const messenger = {
    request: async (contract: unknown, { endpointId }: { endpointId: string }) => {
      if (contract === detachOwnContract) detached.push(endpointId);
      if (contract !== attachOwnContract) return { networks: [] };
      attached.push(endpointId);
      if (granted) return { endpoint: { ...granted, id: endpointId }, behind: [], faults: [] };
      throw errors.shift() ?? new SkeinError('pool_exhausted', 'simulated');
    },
  };
  nowMs = 0;
  const time = { ...systemTime, monotonicMs: () => nowMs };
  host = withGivenRegistry({ ...messenger, time, share: () => share });
  plugin = new DockerPlugin({
    bootId: 'b1',
    hostId: 'h1',
    ...systemPorts(
      {
        stateDir: folder,
        pluginSocket: join(folder, 'skein.sock'),
        dockerSocket: join(folder, 'stopped-engine.sock'),
      },
      silentLogger,
    ),
    endpoints: host.endpoints,
    enrolment: new Enrolment({ hostId: 'h1', cluster: host.endpoints.side, logger: silentLogger }),
    logger: silentLogger,
  });
  await plugin.listen();
});
afterEach(async () => {
  await plugin.stop();
  jest.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

function connect(): void {
  host.endpoints.cluster.connect();
  plugin.event({ kind: 'connected' });
}

function askForAddress(): Promise<string> {
  const Options = { 'com.docker.network.endpoint.macaddress': '02:42:0a:01:00:02' };
  return ask('/IpamDriver.RequestAddress', { PoolID: 'n1/10.1.0.0/24', Address: '', Options });
}

function ask(path: string, body: object): Promise<string> {
  return new Promise((resolve, reject) => {
    const socketPath = join(folder, 'skein.sock');
    const asked = request({ socketPath, path, method: 'POST' }, (answer) => resolve(text(answer)));
    asked.on('error', reject);
    asked.end(JSON.stringify(body));
  });
}

it.each([
  ['detaches an endpoint whose attach has an unknown outcome', 'unknown_outcome', 1],
  ['detaches nothing after a refused attach', 'pool_exhausted', 0],
] as const)('%s', async (_, code, times) => {
  connect();
  errors = [new SkeinError(code, 'simulated')];
  expect(await askForAddress()).toContain('pool_exhausted');
  expect(new Set(attached).size).toBe(1);
  expect(detached).toEqual(attached.slice(0, times));
});

it('answers calls that need only its own state before the cluster is reached, and the others afterwards', async () => {
  const address = askForAddress();
  expect(await ask('/NetworkDriver.GetCapabilities', {})).toContain('local');
  expect(await ask('/NetworkDriver.Leave', { NetworkID: 'n', EndpointID: 'e' })).toBe('{}');
  expect(attached).toEqual([]);
  connect();
  expect(await address).toContain('pool_exhausted');
});

it.each([
  ['before the cluster was ever reached', false],
  ['after the cluster was reached', true],
])('refuses calls without waiting during an outage %s', async (_, wasReached) => {
  if (wasReached) connect();
  nowMs += 10_000;
  expect(await askForAddress()).toContain("unavailable: Skein's cluster does not answer");
  expect(attached).toEqual([]);
  expect(host.link.answered()).toBe(true);
  if (!wasReached) connect();
  expect(await askForAddress()).toContain('pool_exhausted');
});

it('starts a new container that has its address from a manager, although a heartbeat is lost then', async () => {
  jest.spyOn(StartingContainers.prototype, 'find').mockResolvedValue([{ name: 'new' }]);
  jest.spyOn(EngineApi.prototype, 'containerNamesOn').mockResolvedValue(new Map([['e', 'new']]));
  const Interface = { Address: '10.1.0.2/24', MacAddress: '02:42:0a:01:00:02' };
  granted = { networkId: 'n1', addresses: [Interface.Address], mac: Interface.MacAddress };
  connect();
  await ask('/NetworkDriver.CreateNetwork', {
    NetworkID: 'o1',
    Options: { 'com.docker.network.generic': { net: 'web' } },
    IPv4Data: [{ AddressSpace: 'skein', Pool: '10.1.0.0/24', Gateway: '10.1.0.1/24' }],
  });
  expect(await askForAddress()).toContain(Interface.Address);
  jest.spyOn(host.link, 'isUp', 'get').mockReturnValue(false);
  const endpoint = { NetworkID: 'o1', EndpointID: 'e' };
  await ask('/NetworkDriver.CreateEndpoint', { ...endpoint, Interface });
  const joining = { ...endpoint, SandboxKey: join(folder, 'netns') };
  expect(await ask('/NetworkDriver.Join', joining)).toContain('InterfaceName');
});
