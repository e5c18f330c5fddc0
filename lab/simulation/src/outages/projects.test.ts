// Compose projects that share names and a network (P16), with the production agent, plugin,
// registry and actor.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { declareServiceContract, updateNetworkContract } from '@skein/contracts';
import { seededRandom } from '@skein/swim';
import { MeantTargets } from './checkers/meant-targets';
import { addressesOf, type Container, type ContainerSpec } from './docker/container';
import { Scenario } from './scenario';

const hostIds = ['h1', 'h2', 'h3'];
let cluster: Scenario;
let targets: MeantTargets;
let proxy: Container;

beforeEach(async () => {
  cluster = await Scenario.start([26, 29, 26]);
  const change = { services: 'auto', spares: 4 } as const;
  await cluster.ask(updateNetworkContract, { network: 'n1', change });
  targets = new MeantTargets({ hosts: cluster.hosts, violations: cluster.simulation.violations });
  for (const host of cluster.hosts.values())
    proxy = await cluster.run(host, { name: `proxy-${host.id}`, service: `proxy-${host.id}` });
  await settle();
});

async function settle(ms = 3_000): Promise<void> {
  await cluster.wait(ms);
  targets.look();
  await cluster.wait(1);
}

const hostOf = (container: Container) =>
  [...cluster.hosts.values()].find(({ engine }) => engine.containers.includes(container))!;

/** As Compose does, it creates all containers before it starts one. */
async function up<Service extends string>(
  host: string,
  project: string,
  services: readonly Service[],
  more: Partial<ContainerSpec> = {},
): Promise<Record<Service, Container>> {
  const { engine } = cluster.host(host);
  const created = services.map((service) => {
    const names = { name: `${project}-${service}-1`, networkId: 'n1', project, service };
    return engine.create({ ...names, hasVolume: service === 'db', ...more });
  });
  for (const container of created) await cluster.finish(engine.start(container));
  await settle();
  return Object.fromEntries(created.map((own) => [own.spec.service, own])) as Record<
    Service,
    Container
  >;
}

async function run(
  command: 'start' | 'stop' | 'restart' | 'remove' | 'recreate',
  container: Container,
) {
  await cluster.finish(hostOf(container).engine[command](container, container.spec));
  await settle();
}

function reached(client: Container, name: string): string[] {
  const found = targets.reached(hostOf(client), client, name);
  return found.map(({ host, container }) => `${container.spec.project} on ${host}`);
}

describe.each(['on', 'off'] as const)('with the manager %s', (manager) => {
  beforeEach(async () => {
    if (manager === 'off') cluster.turnManagersOff();
    await cluster.wait(manager === 'off' ? 10_000 : 0);
  });

  it('a plain name stays with the first project, and each project reaches its own', async () => {
    const shop = await up('h1', 'shop', ['app', 'web']);
    const blog = await up('h2', 'blog', ['app', 'web']);
    const answers = () => [shop.web, blog.web, proxy].map((client) => reached(client, 'app'));
    expect(answers()).toEqual([['shop on h1'], ['blog on h2'], ['shop on h1']]);
    expect(reached(proxy, 'app.blog')).toEqual(['blog on h2']);
    expect(reached(blog.web, 'app.shop')).toEqual(['shop on h1']);
    await run('stop', shop.app);
    await run('recreate', blog.app);
    expect(answers()).toEqual([[], ['blog on h2'], []]);
    await run('start', shop.app);
    expect(answers()).toEqual([['shop on h1'], ['blog on h2'], ['shop on h1']]);
  });

  it('a second copy gets no clients, does not wait in line, and keeps its neighbors from the first', async () => {
    const first = await up('h1', 'shop', ['db', 'web']);
    const { worker } = await up('h2', 'shop', ['worker']);
    const second = await up('h2', 'shop', ['web', 'db']);
    const answers = () => [first.web, worker, second.web].map((client) => reached(client, 'db'));
    expect(answers()).toEqual([['shop on h1'], ['shop on h1'], []]);
    expect(reached(proxy, 'shop-db-1')).toEqual(['shop on h1']);
    await run('stop', first.db);
    await run('restart', second.db);
    expect(answers()).toEqual([[], [], []]);
    await run('recreate', first.db);
    await run('recreate', second.db);
    expect(answers()).toEqual([['shop on h1'], ['shop on h1'], []]);
    await run('remove', second.db);
    expect(answers()).toEqual([['shop on h1'], ['shop on h1'], ['shop on h1']]);
  });

  it('a copy that is created while no other runs takes the name, and keeps it', async () => {
    const old = await up('h1', 'shop', ['db', 'web']);
    await run('stop', old.db);
    await up('h2', 'shop', ['db']);
    await run('restart', old.web);
    await run('start', old.db);
    expect(reached(proxy, 'db')).toEqual(['shop on h2']);
    await run('remove', old.db);
    expect(reached(old.web, 'db')).toEqual(['shop on h2']);
  });
});

it('the copy of a host that returns does not get its name back, also after a power cut', async () => {
  await up('h1', 'shop', ['db']);
  cluster.turnOff(cluster.host('h1'));
  await cluster.wait(30_000);
  await up('h2', 'shop', ['db']);
  await cluster.boot(cluster.host('h1'));
  await settle(10_000);
  expect(reached(proxy, 'db')).toEqual(['shop on h2']);
  for (const id of ['h1', 'h2']) cluster.turnOff(cluster.host(id));
  await cluster.boot(cluster.host('h1'));
  await settle(30_000);
  expect(reached(proxy, 'db')).toEqual([]);
  await cluster.boot(cluster.host('h2'));
  await settle(10_000);
  expect(reached(proxy, 'db')).toEqual(['shop on h2']);
});

it('of two copies or projects that start at the same time, one gets the name', async () => {
  const starts = [
    ['h1', 'shop', 'db'],
    ['h2', 'shop', 'db'],
    ['h1', 'shop', 'app'],
    ['h2', 'blog', 'app'],
  ].map(([host = '', project = '', service = '']) => {
    const { engine } = cluster.host(host);
    const names = { name: `${project}-${service}-1`, networkId: 'n1', project, service };
    return engine.start(engine.create({ ...names, hasVolume: service === 'db' }));
  });
  await cluster.finish(Promise.all(starts));
  await settle();
  expect([reached(proxy, 'db').length, reached(proxy, 'app').length]).toEqual([1, 1]);
});

it('a declared service is spread, also after its second copy has started', async () => {
  await up('h1', 'shop', ['db']);
  await up('h2', 'shop', ['db']);
  await cluster.ask(declareServiceContract, { network: 'n1', name: 'db' });
  await cluster.wait(3_000);
  expect(reached(proxy, 'db')).toEqual(['shop on h1', 'shop on h2']);
});

it('a service address does not pass to the next project that has the name', async () => {
  const labels = { 'skein.service.address': 'true' };
  const addressOfApp = () => cluster.committed.state.servicesOf('n1').get('app')?.record?.addresses;
  const shop = await up('h1', 'shop', ['app'], { labels });
  const ofShop = addressOfApp();
  await run('recreate', shop.app);
  expect(addressOfApp()).toEqual(ofShop);
  await run('remove', shop.app);
  await up('h2', 'blog', ['app'], { labels });
  expect(reached(proxy, 'app')).toEqual(['blog on h2']);
  expect(addressOfApp()?.filter((address) => !ofShop?.includes(address))).toHaveLength(2);
});

it('no address goes to another container when a host with Docker 26 boots', async () => {
  const sites = Object.values(await up('h1', 'sites', ['a', 'b', 'c', 'd', 'e']));
  const holders = new Map<string | undefined, string>();
  for (let boots = 0; boots < 3; boots += 1) {
    for (const { run: endpoint, spec } of sites) {
      const [address] = addressesOf(endpoint);
      expect([address, holders.get(address) ?? spec.name]).toEqual([expect.any(String), spec.name]);
      holders.set(address, spec.name);
    }
    cluster.turnOff(cluster.host('h1'));
    await cluster.boot(cluster.host('h1'));
    await settle(10_000);
  }
});

it.each([1, 2, 3])('random commands keep P16 (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const ofProjects = () =>
    [...cluster.hosts.values()]
      .flatMap(({ engine }) => engine.containers)
      .filter(({ spec }) => spec.project);
  let answers = 0;
  for (let step = 0; step < 40; step += 1) {
    const host = cluster.host(pick(hostIds));
    const project = pick(['shop', 'blog', 'wiki']);
    const lacking = ['app', 'db'].filter((service) =>
      host.engine.containers.every(({ spec }) => spec.name !== `${project}-${service}-1`),
    );
    if (step < 3 || random() < 0.3) await up(host.id, project, lacking);
    else if (random() < 0.1) {
      cluster.turnOff(host);
      await cluster.wait(pick([1_000, 30_000]));
      await cluster.boot(host);
      await settle(15_000);
    } else await run(pick(['start', 'stop', 'restart', 'recreate', 'remove']), pick(ofProjects()));
    answers += reached(proxy, 'app').length + reached(proxy, 'db').length;
  }
  expect(answers).toBeGreaterThan(20);
});
