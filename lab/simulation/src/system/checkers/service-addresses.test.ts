// Each rule about the addresses of services is broken once, after a state that is correct.

import { expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { SmallWorld } from '../testing/small-world';
import { ServiceAddresses } from './service-addresses';

const cause = { request: 'test', at: 0 };
const [networkId, address] = ['n1', '10.1.0.254'];
const addressKey = keys.address(networkId, '4-0a0100fe');
const serviceKey = keys.service(networkId, 'api');
const endpoint = (id: string, service: string, own: string) => ({
  [keys.endpoint(networkId, id)]: {
    id,
    networkId,
    host: 'h1',
    name: id,
    aliases: [],
    service,
    labels: {},
    created: cause,
    addresses: [`${own}/24`],
    mac: '02:00:00:00:00:01',
  },
});
const ports = (name: string, port: number, count?: number) => ({
  [keys.ports(networkId, name)]: {
    networkId,
    name,
    ports: [{ protocol: 'tcp', port, targetPort: 80, count }],
    cause,
  },
});

it.each([
  [
    { ...ports('api', 8_080, 2), ...ports('db', 8_081) },
    'service n1/api and n1/db have port 6 . 8081',
  ],
  [{ [addressKey]: null }, 'service n1/api has 10.1.0.254, which is not held for it'],
  [{ [serviceKey]: null, [addressKey]: null }, 'service n1/api has backends and loses 10.1.0.254'],
  [
    { [serviceKey]: null, [keys.endpoint(networkId, 'a')]: null },
    "service n1/api 10.1.0.254 is held, but not in the service's record",
  ],
  [endpoint('b', 'api', address), 'service n1/api and b have 10.1.0.254'],
  [
    endpoint('b', 'db', '10.1.0.3'),
    'service n1/db gets a backend without an address of each family',
  ],
])('reports case %#', (records, message) => {
  const world = new SmallWorld();
  const checker = new ServiceAddresses(world.violations, world.committed);
  world.write({
    [keys.network(networkId)]: { ...world.committed.state.network(networkId), services: 'vip' },
    [serviceKey]: { networkId, name: 'api', addresses: [address], created: cause },
    [addressKey]: { address, networkId, state: 'held', kind: 'reserved', service: 'api', cause },
    ...endpoint('a', 'api', '10.1.0.2'),
  });
  checker.took(world.last);
  world.write(records);
  checker.took(world.last);
  expect(world.violations.list.map((each) => each.message)).toEqual([message]);
});
