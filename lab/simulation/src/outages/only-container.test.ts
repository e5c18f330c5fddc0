// A member of a cluster whose name has had a second container, with the production agent, plugin,
// registry and actor. Such a member becomes healthy only after its peers have reached it.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { updateNetworkContract } from '@skein/contracts';
import { targetsIn } from '@skein/dataplane';
import { bare } from '../system/committed';
import { netnsPrefix } from '../system/host';
import { addressesOf, type Container, type ContainerSpec } from './docker/container';
import { Scenario } from './scenario';

const member = { name: 'zoo-zoo3-1', service: 'zoo3' };
let cluster: Scenario;

beforeEach(async () => {
  cluster = await Scenario.start([26, 26, 26]);
  const change = { services: 'auto', spares: 2 } as const;
  await cluster.ask(updateNetworkContract, { network: 'n1', change });
  for (const host of cluster.hosts.values())
    await cluster.run(host, { name: `peer-${host.id}`, service: `peer-${host.id}` });
});

async function start(host: string, spec: Partial<ContainerSpec> = {}): Promise<Container> {
  const container = await cluster.run(cluster.host(host), { ...member, ...spec });
  await cluster.wait(3_000);
  return container;
}

async function remove(host: string, container: Container): Promise<void> {
  await cluster.finish(cluster.host(host).engine.remove(container));
  await cluster.wait(3_000);
}

/** Returns the addresses to which the kernel of h1 leads the member's service address. */
function targets(): string[] {
  const { state } = cluster.committed;
  const [address = ''] = state.servicesOf('n1').get(member.service)?.record?.addresses ?? [];
  expect(address).not.toBe('');
  const elements = cluster
    .host('h1')
    .kernel.all(`${netnsPrefix}${state.network('n1')?.vni}`, 'element');
  return [...(targetsIn(elements, [address]).get(address) ?? [])];
}

const addressOf = ({ run }: Container): string => bare(addressesOf(run)[0] ?? '');

async function cutPower(unhealthy: Container, manager: 'on' | 'off'): Promise<void> {
  cluster.turnManagersOff();
  for (const host of cluster.hosts.values()) cluster.turnOff(host);
  unhealthy.isHealthy = false;
  if (manager === 'on') cluster.turnManagersOn();
  for (const host of cluster.hosts.values()) await cluster.boot(host);
  await cluster.wait(20_000);
}

async function replaceWhileOff(): Promise<Container> {
  const old = await start('h3');
  cluster.turnOff(cluster.host('h3'));
  await cluster.wait(30_000);
  const replacement = await start('h2');
  await cluster.boot(cluster.host('h3'));
  await cluster.wait();
  await remove('h3', old);
  return replacement;
}

async function addStrayCopy(spec: Partial<ContainerSpec> = {}): Promise<Container> {
  const container = await start('h3', spec);
  await remove('h1', await start('h1', spec));
  return container;
}

describe.each(['on', 'off'] as const)('after a power cut with the manager %s', (manager) => {
  it.each([
    ['has replaced one whose host was off', replaceWhileOff],
    ['has had a stray copy for three seconds', addStrayCopy],
  ])('peers reach an unhealthy member that %s', async (_, sequence) => {
    const container = await sequence();
    await cutPower(container, manager);
    expect(targets()).toEqual([addressOf(container)]);
  });

  it('an address that a label asks for leads to it too', async () => {
    const container = await addStrayCopy({ labels: { 'skein.service.address': 'true' } });
    await cluster.finish(cluster.host('h3').engine.stop(container));
    await cluster.wait(3_000);
    await cutPower(container, manager);
    await cluster.finish(cluster.host('h3').engine.start(container));
    await cluster.wait();
    expect(targets()).toEqual([addressOf(container)]);
  });
});

it('without a manager, an unhealthy container serves only while it has no replica', async () => {
  const first = await addStrayCopy();
  cluster.host('h3').engine.setHealth(first, false);
  await cluster.wait(3_000);
  cluster.turnManagersOff();
  const second = await start('h2');
  await cluster.wait();
  expect(targets()).toEqual([addressOf(second)]);
  await remove('h2', second);
  await cluster.wait();
  expect(targets()).toEqual([addressOf(first)]);
});
