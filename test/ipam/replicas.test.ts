// Two ipam replicas with a real NATS server: requests reach the network's actor wherever it is active, and when a replica stops, the other
// takes over. The store is in memory.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import {
  allocateContract,
  createNetworkContract,
  deleteNetworkContract,
  keys,
  releaseContract,
  usageContract,
} from '@skein/contracts';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { type Messenger } from '@skein/messaging';
import { createLogger, startModule, STORE } from '@skein/service-boot';
import { createMemoryStore } from '@skein/store-client/test';
import { silentMeter } from '@skein/telemetry';
import { ipamConfigSchema } from '../../apps/ipam/src/ipam.config';
import { IpamModule } from '../../apps/ipam/src/ipam.module';

const store = createMemoryStore({ now: () => Date.now() });
const logger = createLogger('ipam', 'silent');
let server: ProcessCluster;
let people: Messenger;

async function startReplica(replicaId: string): Promise<() => Promise<void>> {
  const messenger = await server.connect({ name: replicaId, checkReplies: true });
  const config = ipamConfigSchema.parse({ replicaId });
  const module = { module: IpamModule, providers: [{ provide: STORE, useValue: store }] };
  const running = await startModule(module, { config, messenger, logger, meter: silentMeter });
  await messenger.flush();
  const close = async (): Promise<void> => {
    await running.close();
    await messenger.drain();
  };
  server.beforeStop(close);
  return close;
}

async function holder(): Promise<string | undefined> {
  const { kvs } = await store.range({ key: keys.actors, prefix: true });
  const [place] = kvs;
  return place && (JSON.parse(place.value) as { replica: string }).replica;
}

const allocate = (...endpointIds: string[]) =>
  people.request(allocateContract, {
    network: 'web',
    requests: endpointIds.map((endpointId) => ({ endpointId, host: 'h1' })),
  });

beforeAll(async () => {
  server = await startNatsServer();
  people = await server.connect({ name: 'people' });
});
afterAll(() => server.stop());

describe('two replicas of ipam', () => {
  it('allocate every address once, whichever replica gets the request', async () => {
    const stopFirst = await startReplica('ipam-1');
    await people.request(createNetworkContract, {
      name: 'web',
      subnets: [{ cidr: '10.1.0.0/16' }],
    });
    await allocate('first');
    expect(await holder()).toBe('ipam-1');
    await startReplica('ipam-2');
    const replies = await Promise.all(
      Array.from({ length: 200 }, (_, index) => allocate(`e${index}`, `f${index}`)),
    );
    const given = replies.flatMap(({ allocations }) => allocations.flatMap((one) => one.addresses));
    expect(new Set(given).size).toBe(400);
    const usage = await people.request(usageContract, { network: 'web' });
    expect(usage.subnets).toMatchObject([{ used: 401, reserved: 1, total: 65_534 }]);

    await stopFirst();
    expect(await holder()).toBeUndefined();
    const { allocations } = await allocate('e0', 'after');
    expect(allocations[0]).toEqual(replies[0]?.allocations[0]);
    expect(await holder()).toBe('ipam-2');
  });

  it('return errors with code, field and details', async () => {
    const wanted = { endpointId: 'x', host: 'h1', addresses: ['10.1.0.2'] };
    const refused = people.request(allocateContract, { network: 'web', requests: [wanted] });
    await expect(refused).rejects.toMatchObject({
      code: 'address_taken',
      field: 'requests.0.addresses.0',
      facts: { address: '10.1.0.2', host: 'h1' },
    });
    const deletion = people.request(deleteNetworkContract, { network: 'web' });
    await expect(deletion).rejects.toMatchObject({ code: 'network_in_use' });
  });

  it('leave nothing of a deleted network', async () => {
    const { kvs } = await store.range({ key: keys.allAddresses, prefix: true });
    const ids = kvs.map((kv) => (JSON.parse(kv.value) as { endpointId?: string }).endpointId);
    const held = ids.filter((id) => id !== undefined);
    for (let from = 0; from < held.length; from += 200) {
      const endpointIds = held.slice(from, from + 200);
      await people.request(releaseContract, { network: 'web', endpointIds });
    }
    await people.request(deleteNetworkContract, { network: 'web' });
    const { kvs: left } = await store.range({ key: '/skein/', prefix: true });
    expect(left.map(({ key }) => key)).toEqual([keys.subnetTable]);
  });
});
