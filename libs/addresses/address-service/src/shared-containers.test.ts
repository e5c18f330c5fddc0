// Adding a subnet to a network that may overlap others, while containers are attached to both.

import { randomBytes } from 'node:crypto';
import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys, SkeinError } from '@skein/contracts';
import { defaultPools } from '@skein/ipam';
import { systemTime } from '@skein/machine';
import { Deadline, type RequestContext } from '@skein/messaging';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { NetworkCatalog } from './network-catalog';

let store: MemoryStore;
let catalog: NetworkCatalog;
const ids = new Map<string, string>();

const context = (): RequestContext => ({
  requestId: 'r1',
  subject: 's',
  deadline: Deadline.after(2_000),
});

async function create(name: string, cidr: string, allowOverlap = false): Promise<void> {
  const flags = { attachable: true, internal: false, multicast: false, encrypted: false };
  const fields = { ...flags, onHostLoss: 'keep' as const, labels: {}, allowOverlap };
  const { network } = await catalog.create({ name, subnets: [{ cidr }], ...fields }, context());
  ids.set(name, network.id);
}

/** Writes the endpoint's record as the registry does. */
async function attach(id: string, network: string, host: string, netns: string): Promise<void> {
  const networkId = ids.get(network) ?? '';
  const value = JSON.stringify({ id, networkId, host, sandbox: { netns } });
  await store.put({ key: keys.endpoint(networkId, id), value });
}

const add = (cidr: string): Promise<unknown> =>
  catalog.addSubnet({ network: 'lab', subnet: { cidr } }, context()).then(
    () => 'added',
    (thrown: unknown) => SkeinError.from(thrown).toBody(),
  );

beforeEach(async () => {
  store = createMemoryStore();
  catalog = new NetworkCatalog(store, defaultPools, systemTime, () =>
    randomBytes(9).toString('hex'),
  );
  await create('web', '10.1.0.0/16');
  await create('db', '10.2.0.0/16');
  await create('lab', '10.9.0.0/24', true);
  await attach('e1', 'lab', 'h1', '/run/netns/box');
});

describe('a subnet of another network', () => {
  it('is refused if a container is attached to both networks', async () => {
    await attach('e2', 'web', 'h1', '/run/netns/box');
    expect(await add('10.1.2.0/24')).toMatchObject({
      code: 'subnet_overlap',
      field: 'subnet.cidr',
      facts: { cidr: '10.1.2.0/24', overlaps: '10.1.0.0/16', network: 'web' },
    });
    expect(await add('10.2.2.0/24')).toBe('added');
  });

  it('is accepted if no container is, even if a namespace on another host has the same path', async () => {
    await attach('e2', 'web', 'h2', '/run/netns/box');
    await attach('e3', 'web', 'h1', '/run/netns/other');
    expect(await add('10.1.2.0/24')).toBe('added');
  });
});
