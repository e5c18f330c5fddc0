import { beforeEach, describe, expect, it, jest } from '@jest/globals';
import { UsedIdError } from '@skein/agent';
import { withGivenRegistry } from '@skein/agent/test';
import { attachOwnContract, describeOwnContract, SkeinError } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { ContainerInterfaces, type InterfaceSpec } from './container-interfaces';

const spec: InterfaceSpec = {
  runtime: 'cni',
  configName: 'web',
  containerId: 'c1',
  ifname: 'eth0',
  netns: '/run/netns/a',
  network: 'web',
  name: 'db',
  aliases: [],
  addresses: [],
  mac: undefined,
  ports: [],
};

interface Request {
  readonly endpointId: string;
  readonly name?: string;
  readonly aliases?: string[];
  readonly sandbox: { readonly netns: string };
}

let endpoints: { id: string; networkId: string; host: string; sandbox: { netns: string } }[];
let attaches: Request[];
let described: Request[];
/** Hosts that are behind, one for each of the next attaches. */
let behind: string[];
let beforeAttach: (request: Request) => Promise<void>;
let interfaces: ContainerInterfaces;
let host: ReturnType<typeof withGivenRegistry>;

beforeEach(() => {
  endpoints = [];
  attaches = [];
  described = [];
  behind = [];
  beforeAttach = async () => undefined;
  const request = async (contract: unknown, body: Request) => {
    const { endpointId: id, sandbox } = body;
    if (contract === describeOwnContract) {
      described.push(body);
      return { taken: [] };
    }
    if (contract !== attachOwnContract) {
      endpoints = endpoints.filter((each) => each.id !== id);
      return {};
    }
    attaches.push(body);
    await beforeAttach(body);
    endpoints.push({ id, networkId: 'n1', host: 'h1', sandbox });
    const endpoint = { id, networkId: 'n1', addresses: ['10.0.0.2/24'], mac: '' };
    return { endpoint, faults: [], behind: behind.splice(0, 1) };
  };
  const options = { hostId: 'h1', time: systemTime, logger: silentLogger };
  const share = (): object => ({ endpoints, networks: [] });
  host = withGivenRegistry({ ...options, request, share });
  host.endpoints.cluster.connect();
  interfaces = new ContainerInterfaces({ ...options, endpoints: host.endpoints });
});

const wanted = () => true;
const netnsOf = () => endpoints.map(({ sandbox }) => sandbox.netns);

describe('calls for the same interface', () => {
  it('run one after the other', async () => {
    const restarted = { ...spec, netns: '/run/netns/b' };
    await Promise.all([
      interfaces.attach(spec, '1', wanted),
      interfaces.detach(spec),
      interfaces.attach(restarted, '2', wanted),
    ]);
    expect(netnsOf()).toEqual(['/run/netns/b']);
  });

  it('keep what a later call has attached when an earlier one is given up', async () => {
    await interfaces.attach(spec, '1', wanted);
    const later = interfaces.attach({ ...spec, netns: '/run/netns/b' }, '2', wanted);
    await Promise.all([later, interfaces.detach(spec, '1')]);
    expect(netnsOf()).toEqual(['/run/netns/b']);
  });
});

it('detaches what an earlier run of the agent attached for a caller that has ended', async () => {
  await interfaces.attach(spec, '1', wanted);
  expect(await interfaces.attach(spec, '1', () => false)).toBeUndefined();
  expect(endpoints).toEqual([]);
});

describe('an attach that an earlier run of the agent has begun', () => {
  it('goes on while a manager answers', async () => {
    await expect(interfaces.demandRepeatable(spec)).resolves.toBeUndefined();
  });

  it('goes on without a manager if the host knows its endpoint', async () => {
    await interfaces.attach(spec, '1', wanted);
    host.link.update(false);
    await expect(interfaces.demandRepeatable(spec)).resolves.toBeUndefined();
  });

  it('is refused if only a manager knows its outcome', async () => {
    host.link.update(false);
    await expect(interfaces.demandRepeatable(spec)).rejects.toMatchObject({ code: 'unavailable' });
  });
});

it('attaches under another id if a lost manager may have used the first one (P12)', async () => {
  const attach = jest.spyOn(host.endpoints, 'attach').mockRejectedValueOnce(new UsedIdError());
  await interfaces.attach(spec, '1', wanted);
  const [firstId, secondId] = attach.mock.calls.map(([{ endpointId }]) => endpointId);
  expect(secondId).not.toBe(firstId);
  expect(endpoints).toMatchObject([{ id: secondId }]);
  expect(described).toMatchObject([{ endpointId: secondId, name: 'db' }]);
});

it('shares its names if one is taken, under another id, and leaves out those that cannot be resolved', async () => {
  beforeAttach = async ({ name }) => {
    if (name === 'db') throw new SkeinError('endpoint_name_taken', 'taken');
  };
  const aliases = ['a b', 'DB', 'store'];
  await interfaces.attach({ ...spec, aliases }, '1', wanted);
  expect(attaches).toMatchObject([{ name: 'db', aliases: ['store'] }, {}]);
  expect(attaches[1]?.name).toMatch(/^ep-/);
  expect(attaches[1]?.endpointId).not.toBe(attaches[0]?.endpointId);
  expect(described).toMatchObject([{ name: 'db', aliases: ['store'] }]);
  // Repeated after a restart of the agent.
  await interfaces.attach({ ...spec, aliases }, '1', wanted);
  expect(attaches[2]?.endpointId).toBe(attaches[1]?.endpointId);
});

it('gives containers without a name different ones', async () => {
  for (const containerId of ['c1', 'c2']) {
    await interfaces.attach({ ...spec, containerId, name: undefined }, '1', wanted);
  }
  expect(attaches[0]?.name).not.toBe(attaches[1]?.name);
});

it('waits longer for a busy host', async () => {
  behind = ['h1'];
  expect(await interfaces.attach(spec, '1', wanted)).toMatchObject({ addresses: ['10.0.0.2/24'] });
  expect(attaches).toEqual([attaches[0], attaches[0]]);
});

it('collects nothing if the runtime has given up while the agent waited for its share', async () => {
  await interfaces.attach(spec, '1', wanted);
  let isWaiting = true;
  const collected = interfaces.keepOnly('web', [], () => isWaiting);
  isWaiting = false;
  await collected;
  expect(endpoints).toHaveLength(1);
});
