// The addresses and options of services on a whole cluster, from the command line.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import type { ServiceView } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
});

afterAll(() => stack?.stop());

const show = async (what: string) =>
  JSON.parse(await stack.skein(`service show ${what} --json`)) as ServiceView;

async function attach(network: string, name: string, more: object = {}) {
  const endpoint = { host: 'h1', name, ...more };
  return (await stack.call('POST', `/v1/networks/${network}/endpoints`, endpoint)).body;
}

it('gives services addresses when the option is turned on, and keeps them without backends', async () => {
  await stack.skein('network create store --subnet 10.82.0.0/24');
  await attach('store', 'a', { service: 'web' });
  await stack.skein('network update store --services vip');
  expect((await show('store web')).addresses).toEqual(['10.82.0.191']);
  await stack.skein('network add-subnet store fd82::/64');
  expect((await show('store web')).addresses).toEqual(['10.82.0.191', 'fd82::ffff']);

  await stack.call('DELETE', '/v1/networks/store/endpoints/a');
  expect(await stack.skein('service show store web')).toMatch(
    /^expires +\S+, unless it gets a backend$/m,
  );
  expect(await stack.skein('service list store')).toContain('10.82.0.191, fd82::ffff');
  expect(await attach('store', 'b', { addresses: ['10.82.0.191'] })).toMatchObject({
    code: 'address_taken',
  });
  expect(await stack.skein('network addresses store')).toMatch(/10\.82\.0\.191 +held +service web/);
  expect(JSON.parse(await stack.skein('address audit --network store --json'))).toMatchObject({
    ok: true,
    examined: { services: 1 },
  });

  await stack.skein('service delete store web --yes');
  expect(await stack.skein('network addresses store')).toMatch(
    /10\.82\.0\.191 +resting +service web/,
  );
  expect(await stack.skein('address show 10.82.0.191')).toContain('service web');
  const { url, token } = stack.cluster;
  const headers = { accept: 'application/json', authorization: `Bearer ${token}` };
  const history = await fetch(`${url}/v1/events?prefix=service.&limit=1000`, { headers });
  const { events } = (await history.json()) as {
    events: { type: string; body: { name: string; addresses?: string[] } }[];
  };
  const own = events.filter((event) => event.body.addresses?.includes('10.82.0.191'));
  expect(own.map(({ type }) => type)).toEqual([
    'service.created',
    'service.updated',
    'service.deleted',
  ]);
});

it('sets and removes the options of a service', async () => {
  await stack.skein('network create tuned --subnet 10.83.0.0/24 --services vip');
  expect(await stack.skein('service create tuned my_db --check TCP:5432 --label a=1')).toContain(
    'with 10.83.0.191',
  );
  expect(await stack.skein('service update tuned MY_DB --affinity Client --prefer-local')).toMatch(
    /^check +tcp:5432$/m,
  );
  await stack.skein('service update tuned my_db --check none --remove-label a');
  const { options, labels } = await show('tuned my_db');
  expect([options, labels]).toEqual([{ affinity: 'client', prefersLocal: true }, {}]);
  expect(await stack.skein('service update tuned my_db --check 5432')).toContain(
    'expected tcp:PORT',
  );
  expect(await stack.skein('service update tuned other --prefer-local')).toContain(
    'service_not_found',
  );
  await stack.skein('network update tuned --services dns');
  expect(await stack.skein('service show tuned my_db')).toContain('Its options have no effect');
  await stack.skein('network update tuned --services vip');
  expect(await stack.skein('network delete tuned --yes')).toContain('deleted');
});

it('refuses the option if the pool is too small for the services', async () => {
  await stack.skein('network create tiny --subnet 10.84.0.0/29');
  for (const name of ['a', 'b', 'c']) await attach('tiny', `${name}-1`, { service: name });
  expect(await stack.skein('network update tiny --services vip')).toContain(
    'no free ipv4 address for service',
  );
  expect(await stack.skein('network show tiny')).toMatch(/^services +dns$/m);
});
