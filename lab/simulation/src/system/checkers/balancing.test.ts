// The kernel of a host that only publishes a port is correct at first, and then falls behind the records in each way.

import { expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { SmallWorld } from '../testing/small-world';
import { misbalanced } from './balancing';

const [networkId, name] = ['n1', 'api'];
const ports = (port: number) => ({
  [keys.ports(networkId, name)]: {
    networkId,
    name,
    cause: { request: 'test', at: 0 },
    ports: [{ protocol: 'tcp', port, targetPort: 80 }],
  },
});

it.each([
  [{}, []],
  [
    { [keys.endpoint(networkId, 'a')]: null },
    [/of n1\/api to \[10.1.0.2\], not \[\]/, /knows 10.1.0.2 of n1, which it does not need/],
  ],
  [ports(9_090), [/does not accept ipv4 6 . 9090/, /accepts ipv4 6 . 8080, which no service/]],
])('reports case %#', async (records, expected) => {
  const world = new SmallWorld();
  for (const host of ['h1', 'h2']) world.putHost(host, 'up', { features: ['ports'] });
  world.attach('a', 'h1', '10.1.0.2');
  const backend = { ...world.committed.state.endpoint('a'), service: name };
  world.write({ [keys.endpoint(networkId, 'a')]: backend, ...ports(8_080) });
  await world.program('h2');
  world.write(records);
  expect(misbalanced(world.host('h2'), world.committed)).toEqual(
    expected.map((pattern) => expect.stringMatching(pattern)),
  );
});
