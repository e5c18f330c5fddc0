// Clients that resolve a name only once, with the production agent, plugin, registry and actor.
// Docker 26 does not say which of two starting containers asks for an address.

import { beforeEach, expect, it } from '@jest/globals';
import { updateNetworkContract } from '@skein/contracts';
import { targetsIn } from '@skein/dataplane';
import { bare } from '../system/committed';
import { netnsPrefix } from '../system/host';
import { addressesOf, type Container, type ContainerSpec } from './docker/container';
import type { DockerHost } from './docker/docker-host';
import { Scenario } from './scenario';

let cluster: Scenario;
let worker: DockerHost;

beforeEach(async () => {
  cluster = await Scenario.start([26, 26]);
  worker = cluster.host('h2');
  const change = { services: 'auto', spares: 2 } as const;
  await cluster.ask(updateNetworkContract, { network: 'n1', change });
  await cluster.run(cluster.host('h1'), { name: 'proxy', service: 'proxy', project: 'shop' });
});

async function start(name: string, spec: Partial<ContainerSpec> = {}): Promise<Container> {
  const [service = ''] = name.split('-');
  const container = await cluster.run(worker, { name, service, project: 'shop', ...spec });
  await cluster.wait(2_000);
  return container;
}

async function remove(container: Container): Promise<void> {
  await cluster.finish(worker.engine.remove(container));
  await cluster.wait(2_000);
}

const addressOf = ({ run }: Container): string => bare(addressesOf(run)[0] ?? '');

/** Returns the names of the containers that the proxy's host reaches at the address. */
function reachedAt(address: string): string[] {
  const vni = cluster.committed.state.network('n1')?.vni;
  const elements = cluster.host('h1').kernel.all(`${netnsPrefix}${vni}`, 'element');
  const targets = targetsIn(elements, [address]).get(address) ?? new Set([address]);
  const reached = worker.engine.containers.filter((container) => targets.has(addressOf(container)));
  return reached.map(({ spec }) => spec.name);
}

/** Restarts two services at once, and tries all addresses that each has had. Returns those. */
async function restartTogether(rounds: number): Promise<Map<Container, Set<string>>> {
  const both = [await start('web-1'), await start('admin-1')];
  const known = new Map(both.map((container) => [container, new Set([addressOf(container)])]));
  for (let round = 0; round < rounds; round += 1) {
    await cluster.finish(Promise.all(both.map((container) => worker.engine.restart(container))));
    await cluster.wait(1_000);
    for (const [container, addresses] of known) {
      for (const address of addresses) expect(reachedAt(address)).toEqual([container.spec.name]);
      addresses.add(addressOf(container));
    }
  }
  return known;
}

it('leads each address that two restarted services have had to its own service', async () => {
  const known = await restartTogether(16);

  expect([...known.values()].flatMap((addresses) => [...addresses]).length).toBeGreaterThan(4);
  expect(cluster.committed.state.servicesOf('n1').get('web')?.record?.addresses).toBeUndefined();
});

it("leads the address of a service's first container to its replicas, but no later one", async () => {
  const replicas = [await start('web-1'), await start('web-2'), await start('web-3')];
  const [first, second] = replicas.map(addressOf) as [string, string];

  for (const container of replicas.slice(0, 2)) await remove(container);

  expect(reachedAt(first)).toEqual(['web-3']);
  expect(reachedAt(second)).toEqual([]);
});

it('gives a former address to a container that asks for it', async () => {
  const first = await start('web-1');
  const former = addressOf(first);
  await start('web-2');
  await remove(first);

  await start('db-1', { address: former });

  expect(reachedAt(former)).toEqual(['db-1']);
});

it('never leads a former address into another project', async () => {
  const replicas = [await start('web-1'), await start('web-2')];
  const [former = ''] = replicas.map(addressOf);
  for (const container of replicas) await remove(container);

  await start('web-blog', { project: 'blog' });

  expect(reachedAt(former)).toEqual([]);
});

it.each([
  [{ 'skein.spread': 'true' }, true],
  [{ 'skein.hosts': 'h1, h2' }, true],
  [{ 'skein.hosts': 'h2' }, false],
])('gives the only container with the labels %j a service address: %s', async (labels, has) => {
  await start('web-1', { labels });

  const { addresses = [] } = cluster.committed.state.servicesOf('n1').get('web')?.record ?? {};
  expect(addresses.length > 0).toBe(has);
});
