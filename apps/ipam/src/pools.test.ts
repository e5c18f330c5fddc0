import { expect, it } from '@jest/globals';
import { NetworkCatalog } from '@skein/address-service';
import { createNetworkContract, keys } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { Deadline, type RequestContext } from '@skein/messaging';
import { createMemoryStore } from '@skein/store-client/test';
import { ipamConfigSchema, poolsOf } from './ipam.config';

const first = { ipamFirstPool: '10.84.0.0/14:24' };

it.each([
  [{}, [], '10.0.0.0/24'],
  [first, [], '10.84.0.0/24'],
  [{ ...first, ipamPools: '172.20.0.0/16:26' }, [], '172.20.0.0/26'],
  [first, ['10.84.0.0/16'], '10.85.0.0/24'],
  [first, ['10.64.0.0/10'], '10.0.0.0/24'],
  [first, ['0.0.0.0/1', '128.0.0.0/1'], '10.84.0.0/24'],
  [{}, ['8.0.0.0/5'], '10.0.0.0/24'],
])('with %j and a host that routes %j, a network gets %s', async (settings, routes, cidr) => {
  const store = createMemoryStore();
  const config = ipamConfigSchema.parse({ replicaId: 'i1', ...settings });
  const pools = { pools: poolsOf(config), excluded: [] };
  const catalog = new NetworkCatalog(store, pools, systemTime, () => 'a1');
  await store.put({ key: keys.host('h1'), value: JSON.stringify({ name: 'h1', routes }) });
  const context: RequestContext = {
    requestId: 'r1',
    deadline: Deadline.after(60_000),
    subject: 's',
  };
  const { network } = await catalog.create(
    createNetworkContract.request.parse({ name: 'web' }),
    context,
  );
  expect(network.subnets).toMatchObject([{ cidr }]);
});
