// New containers on spare addresses, with the production agent, plugin, registry and actor.

import { describe, expect, it, jest } from '@jest/globals';
import {
  createEndpointsContract,
  drainHostContract,
  removeHostContract,
  reportUseContract,
  updateNetworkContract,
  type NetworkChange,
} from '@skein/contracts';
import { stampOf } from '@skein/share';
import { bare } from '../system/committed';
import { smallNetwork } from '../system/networks';
import { lostBetween, pluggedOn } from '../system/reach';
import { addressesOf, type Container, type ContainerSpec } from './docker/container';
import type { DockerHost } from './docker/docker-host';
import { Scenario } from './scenario';

let cluster: Scenario;
let worker: DockerHost;
let db: Container;

async function begin(release: 26 | 29, network = 'n1', spares = 2): Promise<void> {
  cluster = await Scenario.start([release, release]);
  worker = cluster.host('h2');
  await cluster.ask(updateNetworkContract, { network, change: { spares } });
  await cluster.run(cluster.host('h1'), { name: 'client', networkId: network });
  db = await cluster.run(worker, { name: 'db', networkId: network });
  await cluster.wait(2_000);
}

const keptBy = (host: string, kind?: 'spare' | 'job') =>
  [...cluster.committed.state.allKept()].filter(
    (kept) => kept.host === host && kept.keptAs === kind,
  );
const addressOf = ({ run }: Container): string | undefined => addressesOf(run)[0];

/** Returns null if the other host reaches the container, and otherwise the reason. */
function lossTo({ run, error }: Container): string | null {
  const to = pluggedOn(worker).find(({ sandbox }) => sandbox === run?.sandbox);
  const from = pluggedOn(cluster.host('h1')).find(({ netns }) => netns === to?.netns);
  return from && to ? lostBetween(cluster.hosts, from, to) : error || 'no interface';
}

/** Runs a container to its end, and returns the address that it has had. */
async function job(name: string, end: 'stop' | 'remove', spec: Partial<ContainerSpec> = {}) {
  const container = await cluster.run(worker, { name, isJob: true, ...spec });
  expect(lossTo(container)).toBeNull();
  const address = addressOf(container);
  await cluster.wait(200);
  await cluster.finish(worker.engine[end](container));
  await cluster.wait(1_500);
  return address;
}

async function loseManager(): Promise<void> {
  cluster.turnManagersOff();
  await cluster.wait(15_000);
}

describe.each([26, 29] as const)('on Docker %i without a manager', (release) => {
  it('removed containers take turns on the spares, also after a power cut', async () => {
    await begin(release);
    await loseManager();
    const used = [];
    for (const name of ['a', 'b', 'c']) used.push(await job(name, 'remove', { isJob: false }));
    expect(used).toEqual([used[0], expect.not.stringContaining(`${used[0]}`), used[0]]);
    cluster.turnOff(worker);
    await cluster.boot(worker);
    const web = await cluster.run(worker, { name: 'web' });
    await cluster.wait();
    expect([db, web].map(lossTo)).toEqual([null, null]);
    await cluster.endOutage();
    expect(keptBy('h2', 'spare')).toHaveLength(2);
  });

  it('exited jobs give way, and a stopped database does not', async () => {
    await begin(release);
    const address = addressOf(db);
    await cluster.finish(worker.engine.stop(db));
    await loseManager();
    for (const name of ['a', 'b', 'c']) await job(name, 'stop');
    const started = [];
    for (const name of ['x', 'y', 'z'])
      started.push(await cluster.run(worker, { name, isJob: true }));
    expect(started.map(lossTo)).toEqual([null, null, expect.stringContaining('unavailable')]);
    await cluster.finish(worker.engine.start(db));
    expect(addressOf(db)).toBe(address);
  });
});

describe('on Docker 26 without a manager, a database starts together with new containers', () => {
  it.each([
    { spares: 1, count: 2, place: 1 },
    { spares: 1, count: 2, place: 2 },
    { spares: 2, count: 2, place: 2 },
    { spares: 4, count: 6, place: 6 },
  ])('after $place of $count, with $spares spares', async ({ spares, count, place }) => {
    await begin(26, 'n1', spares);
    const { engine } = worker;
    await cluster.finish(engine.stop(db));
    await loseManager();
    const others = Array.from({ length: count }, (_, at) =>
      engine.create({ name: `new${at}`, networkId: 'n1', service: 'api' }),
    );
    const all = others.toSpliced(place, 0, db);
    await cluster.finish(Promise.all(all.map((container) => engine.start(container))));
    expect(lossTo(db)).toBeNull();
    expect(others.filter(({ run }) => run !== undefined)).toHaveLength(spares);
  });
});

it('on Docker 26, a stopped container that a wrong guess has displaced keeps a spare', async () => {
  await begin(26, 'n1', 1);
  const { engine } = worker;
  const cache = await cluster.run(worker, { name: 'cache' });
  await cluster.wait(2_000);
  await loseManager();
  for (const container of [db, cache]) await cluster.finish(engine.stop(container));
  const added = engine.create({ name: 'added', networkId: 'n1', service: 'api' });
  await cluster.finish(Promise.all([engine.start(added), engine.start(cache)]));
  await cluster.wait();
  const late = await cluster.run(worker, { name: 'late' });
  await cluster.finish(engine.start(db));
  expect([db, cache, added].map(lossTo)).toEqual([null, null, null]);
  expect(late.error).toContain('no spare address');
});

it.each([10, 30, 50, 70])(
  'on Docker 26, a start %d ms after a wrong guess does not take the spare of the displaced container',
  async (delayMs) => {
    await begin(26, 'n1', 1);
    const { engine } = worker;
    const cache = await cluster.run(worker, { name: 'cache' });
    await cluster.wait(2_000);
    await loseManager();
    for (const container of [db, cache]) await cluster.finish(engine.stop(container));
    const [added, late] = ['added', 'late'].map((name) =>
      engine.create({ name, networkId: 'n1', service: 'api' }),
    );
    const starts = [engine.start(added!), engine.start(cache)];
    cluster.simulation.ran();
    await cluster.wait(delayMs);
    await cluster.finish(Promise.all([...starts, engine.start(late!)]));
    await cluster.wait();
    await cluster.finish(engine.start(db));
    expect([db, cache].map(lossTo)).toEqual([null, null]);
  },
);

it('on Docker 26, two containers start again at once in a network that is full', async () => {
  await begin(26, smallNetwork.network, 0);
  const { engine } = worker;
  const own = [db, await cluster.run(worker, { name: 'cache', networkId: smallNetwork.network })];
  for (let count = 0, error = ''; error === ''; count += 1) {
    const spec = { name: `filler${count}`, networkId: smallNetwork.network };
    ({ error } = await cluster.run(cluster.host('h1'), spec));
  }
  await cluster.wait(2_000);
  for (const container of own) await cluster.finish(engine.stop(container));
  // The registry asks the host for kept addresses, but may get none, as when its request is lost.
  jest.spyOn(worker.agent!.endpoints, 'releaseKept').mockResolvedValue(false);
  await cluster.finish(Promise.all(own.map((container) => engine.start(container))));
  expect(own.map(lossTo)).toEqual([null, null]);
});

it('a start takes a spare with a manager too, and the stock is refilled', async () => {
  await begin(26);
  const stock = keptBy('h2', 'spare').map(({ addresses }) => addresses[0]);
  const web = await cluster.run(worker, { name: 'web' });
  expect(lossTo(web)).toBeNull();
  expect(stock).toContain(addressOf(web));
  await cluster.wait(2_000);
  expect(keptBy('h2', 'spare')).toHaveLength(2);
});

it('--ip gets the spare of another host', async () => {
  await begin(26);
  const [address = ''] = keptBy('h1', 'spare').map(({ addresses }) => addresses[0]);
  expect(addressOf(await cluster.run(worker, { name: 'web', address: bare(address) }))).toBe(
    address,
  );
});

it.each<[string, NetworkChange | undefined]>([
  ['a drain', undefined],
  ['--spares 0', { spares: 0 }],
  ['a fence', { onHostLoss: 'fence' }],
])('%s ends the stock', async (_, change) => {
  await begin(29);
  if (change) await cluster.ask(updateNetworkContract, { network: 'n1', change });
  else await cluster.ask(drainHostContract, { host: 'h2', isDraining: true });
  await cluster.wait(3_000);
  expect(keptBy('h2', 'spare')).toEqual([]);
});

it.each([0, 2])(
  'with %i spares, the exited jobs of a lost host leave room for others',
  async (spares) => {
    const { network: networkId, addresses: size } = smallNetwork;
    await begin(29, networkId, spares);
    await cluster.finish(worker.engine.stop(db));
    for (let count = 0; count < size; count += 1) await job(`job${count}`, 'stop', { networkId });
    expect(keptBy('h2')).toMatchObject([{ name: 'db' }]);
    cluster.turnOff(worker);
    await cluster.wait(20_000);
    // Besides the stranded quarter, `client` and `db` hold an address each.
    const endpoints = Array(size - Math.floor(size / 4) - 2).fill({ host: 'h1' });
    await cluster.ask(createEndpointsContract, { network: networkId, endpoints });
  },
);

it('a host that shuts down keeps the addresses of the containers that it removes', async () => {
  await begin(29);
  const all = [];
  for (const name of ['a', 'b', 'c']) all.push(await cluster.run(worker, { name }));
  await cluster.wait(2_000);
  worker.agent!.endpoints.cluster.isHostStopping = true;
  for (const container of all) await cluster.finish(worker.engine.remove(container));
  await cluster.wait(3_000);
  cluster.turnOff(worker);
  cluster.turnManagersOff();
  await cluster.boot(worker);
  await cluster.wait();
  for (const name of ['a', 'b', 'c', 'd', 'e'])
    expect(lossTo(await cluster.run(worker, { name }))).toBeNull();
});

it('a copy of a host gets none of its spares, and a removed host loses them', async () => {
  await begin(29);
  const spare = keptBy('h2', 'spare')[0]!;
  const { addresses, mac } = spare;
  const use = { ...stampOf(spare), version: 9, writer: 'copy' };
  const start = { endpointId: 'of-copy', state: 'starting', description: {} } as const;
  const report = { host: 'h2', bootId: 'copy', network: 'n1', addresses, mac, use, ...start };
  const reporting = cluster.operator.messenger.request(reportUseContract, report);
  await cluster.finish(expect(reporting).rejects.toMatchObject({ code: 'host_not_up' }));
  expect(keptBy('h2', 'spare')).toContain(spare);
  cluster.turnOff(worker);
  await cluster.wait(20_000);
  expect(keptBy('h2', 'spare')).toHaveLength(2);
  await cluster.ask(removeHostContract, { host: 'h2' });
  await cluster.wait();
  expect(keptBy('h2', 'spare')).toEqual([]);
});

it('an alias has the check of its label again when its first container starts alone', async () => {
  await begin(29);
  const spec = { aliases: ['primary'], labels: { 'skein.alias.primary.check': 'tcp:5432' } };
  await job('old', 'remove', spec);
  await loseManager();
  const replica = worker.engine.create({
    name: 'replica',
    networkId: 'n1',
    service: 'api',
    ...spec,
  });
  replica.isListening = false;
  await cluster.finish(worker.engine.start(replica));
  await cluster.wait(2_000);
  const { services = [] } = cluster.host('h1').agent!.endpoints.side.share();
  const primary = services.find(({ name }) => name === 'primary');
  expect(primary).toMatchObject({ isRole: true, backends: [{ state: 'draining' }] });
});

it('a start without a manager waits for a host that is busy for a moment', async () => {
  await begin(29);
  await loseManager();
  cluster.overlay.cut('h2', 'h1');
  cluster.simulation.queue.after(1_500, () => cluster.overlay.heal('h2', 'h1'));
  expect(lossTo(await cluster.run(worker, { name: 'web' }))).toBeNull();
});
