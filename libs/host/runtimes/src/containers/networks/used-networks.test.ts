// `compose down` and `up` across outages and boots.

import { beforeEach, expect, it } from '@jest/globals';
import { noLimit } from '@skein/agent';
import { SkeinError } from '@skein/contracts';
import { UsedNetworks } from './used-networks';

const labels = { 'skein.docker-network': 'shop_default' };
const declared = { name: 'shop-default', labels };
const shared = {
  id: 'n1',
  name: 'shop-default',
  internal: false,
  services: 'vip',
  hasAutoServices: true,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }],
};
let saved: unknown;
/** The engine's list at the registry. */
let listed: string[];

/** The registry's network is not encrypted, and exists as long as it is listed. */
function request(_: unknown, body: { networks?: string[]; network?: { encrypted?: true } }) {
  listed = body.networks ?? listed;
  if (body.network?.encrypted && listed.length > 0) throw new SkeinError('network_differs', 'no');
  return { network: shared };
}

function agent(
  bootId: string,
  { hasManager = true, isHostStopping = false, hasAddress = true } = {},
): UsedNetworks {
  const ask = async (send: (side: object) => unknown): Promise<unknown> => {
    if (!hasManager) throw new SkeinError('unavailable', 'no manager');
    return send({ messenger: { request } });
  };
  const network = (name: string) => (name === shared.name ? shared : undefined);
  return new UsedNetworks({
    bootId,
    endpoints: { cluster: { ask, isHostStopping }, network, hasAddressIn: () => hasAddress },
    enrolment: { networks: hasManager ? [{ ...shared, labels }] : null },
    file: { read: () => saved, write: (value: object) => (saved = value) },
  } as never);
}

beforeEach(async () => {
  saved = undefined;
  await agent('first').report(() => true);
});

it.each([
  [{}, 'n1'],
  [{ services: 'auto' as const, subnets: [{ cidr: '10.1.0.0/24' }] }, 'n1'],
  [{ encrypted: true }, 'network_differs'],
  [{ policy: 'deny' as const }, 'network_differs'],
  [{ internal: true }, 'network_differs'],
  [{ subnets: [{ cidr: '10.2.0.0/24' }] }, 'network_differs'],
  [{ labels: { 'skein.docker-network': 'shop.default' } }, 'network_name_taken'],
  [{ name: 'other' }, 'unavailable'],
])('after a boot without a manager, a file with %j gets %s', async (options, outcome) => {
  const network = agent('next', { hasManager: false }).declare(
    { ...declared, ...options },
    noLimit,
  );
  expect(await network.then(({ id }) => id).catch(({ code }: SkeinError) => code)).toBe(outcome);
});

it('needs a manager for a network of which the host only publishes a port', async () => {
  const networks = agent('first', { hasManager: false, hasAddress: false });
  await expect(networks.declare(declared, noLimit)).rejects.toThrow('no manager');
});

it('keeps a network from the `down` of a shutdown to the first `down` after an `up`', async () => {
  await agent('first', { isHostStopping: true }).report(() => false);
  for (const isUsed of [false, false, true]) {
    await agent('next').report(() => isUsed);
    expect(listed).toEqual(['n1']);
  }
  await agent('next').report(() => false);
  expect(listed).toEqual([]);
});

it('gives up a network that the engine has not had during a whole boot', async () => {
  for (const bootId of ['next', 'third']) await agent(bootId).report(() => false);
  expect(listed).toEqual([]);
});

it('gives up a network whose file has changed since the shutdown', async () => {
  await agent('next').declare({ ...declared, encrypted: true }, noLimit);
  expect(listed).toEqual([]);
});
