// Does what `skein doctor` advises for a network, and sees that the fault ends.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { follow, printedByDoctor } from '../support/doctor-advice';

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start({ managers: 1 });
  // The service must be alone for two minutes, which pass during the other tests.
  await stack.call('POST', '/v1/networks', { name: 'auto', services: 'auto' });
  for (const name of ['db-1', 'db-2'])
    await stack.call('POST', '/v1/networks/auto/endpoints', { host: 'h1', name, service: 'db' });
  await eventually(async () => expect(await addressesOfService()).toHaveLength(1));
  await stack.call('DELETE', '/v1/networks/auto/endpoints/db-2');
});

afterAll(() => stack?.stop());

const addressesOfService = async (): Promise<string[]> =>
  (await stack.call('GET', '/v1/networks/auto/services/db')).body.addresses;

it('a full network takes endpoints again with a further subnet', async () => {
  await stack.call('POST', '/v1/networks', { name: 'small', subnets: [{ cidr: '10.71.0.0/29' }] });
  const attach = () => stack.call('POST', '/v1/networks/small/endpoints', { host: 'h1' });
  while ((await attach()).status === 201);
  await follow(stack, 'table/networks: skein network add-subnet', { CIDR: '10.71.1.0/24' });
  expect((await attach()).status).toBe(201);
});

it('a container may send from the allowed address, and from no other', async () => {
  await stack.call('POST', '/v1/networks', { name: 'web', subnets: [{ cidr: '10.72.0.0/24' }] });
  await stack.attach('web', 'h1', 'a');
  const [b] = await stack.attach('web', 'h2', 'b');
  await stack.sh('for n in 200 201; do ip -n c-a address add 10.72.0.$n/32 dev eth0; done');
  const pings = async (from: string) =>
    (await stack.run(['ping', '-c1', '-W1', '-I', from, `${b}`], 'c-a')).code === 0;
  const values = { NETWORK: 'web', NAME: 'a', ADDRESS: '10.72.0.200' };
  const command = await eventually(async () => {
    expect(await pings('10.72.0.200')).toBe(false);
    const printed = await printedByDoctor(stack);
    return advised('errors/path-remedy: skein endpoint update --allow-address', printed, values);
  }, 90_000);
  await stack.skein(command.replace('skein ', ''));
  await eventually(() => pings('10.72.0.200'));
  expect(await pings('10.72.0.201')).toBe(false);
});

it('a network with a configured MTU works again on a path that loses large frames', async () => {
  await stack.call('POST', '/v1/networks', { name: 'fixed', mtu: 1_450 });
  await stack.attach('fixed', 'h1', 'c');
  const [d] = await stack.attach('fixed', 'h3', 'd');
  await stack.sh(`ip netns exec host-h3 nft 'table inet fault { chain in {
    type filter hook prerouting priority -300; udp dport 4789 meta length > 1400 drop; }; }'`);
  await follow(stack, 'errors/path-remedy: skein network update --mtu');
  await stack.sh(`ip netns exec c-c ping -c 1 -w 20 -s 1422 ${d}`);
});

it('the name of a lone member leads to its container again', async () => {
  await follow(stack, 'table/networks: skein service update');
  expect(await addressesOfService()).toEqual([]);
});
