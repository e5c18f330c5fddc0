import { expect, it } from '@jest/globals';
import { ServiceCounter, type ServiceCounterOptions } from './service-bytes';

function hostWith(containers: Record<string, [networkId: string, bytes: number]>): ServiceCounter {
  const endpointOf = (id: string, networkId: string) => {
    const names = { name: id, aliases: [], service: id.split('-')[0], project: 'shop' };
    return { id, networkId, mac: id, sandbox: { netns: id }, ...names };
  };
  const share = () => ({
    networks: ['n1', 'n2'].map((id) => ({ id, name: `net-${id}` })),
    endpoints: Object.entries(containers).map(([id, [networkId]]) => endpointOf(id, networkId)),
  });
  return new ServiceCounter({
    share: share as unknown as ServiceCounterOptions['share'],
    linkBytesOf: async (mac) => [
      { mac: 'of a bridge', sentBytes: 9_999, receivedBytes: 9_999 },
      { mac, sentBytes: containers[mac]?.[1] ?? 0, receivedBytes: 1 },
    ],
  });
}

it('adds up the replicas of a service, also over a restart and a replacement', async () => {
  const containers: Parameters<typeof hostWith>[0] = { 'web-1': ['n1', 100], 'web-2': ['n1', 20] };
  const counter = hostWith(containers);
  expect(await counter.read()).toEqual([
    { network: 'net-n1', project: 'shop', service: 'web', sentBytes: 120, receivedBytes: 2 },
  ]);
  delete containers['web-1'];
  Object.assign(containers, { 'web-2': ['n1', 3], 'web-3': ['n1', 4] });
  expect(await counter.read()).toMatchObject([{ sentBytes: 127 }]);
});

it('keeps the counts of other networks while one is read', async () => {
  const counter = hostWith({ 'web-1': ['n1', 100], 'db-1': ['n2', 20] });
  await counter.read();
  expect(await counter.read('n1')).toMatchObject([{ service: 'web', sentBytes: 100 }]);
  expect(await counter.read('n2')).toMatchObject([{ service: 'db', sentBytes: 20 }]);
});
