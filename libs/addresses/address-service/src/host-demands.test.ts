// Adding an IPv6 subnet to a network while some hosts lack IPv6.

import { randomBytes } from 'node:crypto';
import { beforeEach, expect, it, jest } from '@jest/globals';
import { keys, SkeinError } from '@skein/contracts';
import { defaultPools } from '@skein/ipam';
import { systemTime } from '@skein/machine';
import { Deadline, type RequestContext } from '@skein/messaging';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { NetworkCatalog } from './network-catalog';

let store: MemoryStore;
let catalog: NetworkCatalog;
let networkId: string;

const context = (): RequestContext => ({
  requestId: 'r1',
  subject: 's',
  deadline: Deadline.after(20_000),
});
const host = (id: string, features: string[]): Promise<unknown> =>
  store.put({ key: keys.host(id), value: JSON.stringify({ id, name: id, features }) });
const attach = (id: string): Promise<unknown> =>
  store.put({
    key: keys.endpoint(networkId, `on-${id}`),
    value: JSON.stringify({ id: `on-${id}`, host: id }),
  });
const add = (cidr: string): Promise<unknown> =>
  catalog.addSubnet({ network: 'web', subnet: { cidr } }, context()).then(
    () => 'added',
    (thrown: unknown) => SkeinError.from(thrown).toBody(),
  );

beforeEach(async () => {
  store = createMemoryStore();
  catalog = new NetworkCatalog(store, defaultPools, systemTime, () =>
    randomBytes(9).toString('hex'),
  );
  const flags = { attachable: true, internal: false, multicast: false, encrypted: false };
  const spec = { name: 'web', ...flags, onHostLoss: 'keep' as const, labels: {} };
  networkId = (await catalog.create(spec, context())).network.id;
  await Promise.all([host('new', ['ipv6']), host('without', [])]);
  await attach('new');
});

it('succeeds if those hosts have no endpoints in the network', async () => {
  expect(await add('fd00::/64')).toBe('added');
});

it('names the hosts that prevent it, and still adds IPv4 subnets', async () => {
  const ids = Array.from({ length: 1_000 }, (_, at) => `h${1_000 + at}`);
  await Promise.all(ids.flatMap((id) => [host(id, ['fencing']), attach(id)]));
  expect(await add('fd00::/64')).toMatchObject({
    code: 'feature_missing',
    field: 'subnet.cidr',
    message: expect.stringMatching(/^Hosts h1000, .*h1009 and 990 more lack the feature ipv6/),
    facts: { feature: 'ipv6', hosts: ids },
  });
  expect(await add('10.200.0.0/24')).toBe('added');
});

it('is refused if such a host gets an endpoint just before the commit', async () => {
  const commit = store.txn.bind(store);
  jest.spyOn(store, 'txn').mockImplementation(async (request, options) => {
    if ((request.compare ?? []).length > 0) await attach('without');
    return commit(request, options);
  });
  expect(await add('fd00::/64')).toMatchObject({ facts: { hosts: ['without'] } });
});
