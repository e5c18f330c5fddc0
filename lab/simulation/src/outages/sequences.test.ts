// Ordinary sequences on a cluster with one manager, in which containers once lost their network.

import { beforeEach, expect, it, jest } from '@jest/globals';
import { drainHostContract, moveServiceContract, updateNetworkContract } from '@skein/contracts';
import { bare } from '../system/committed';
import { lostBetween, pluggedOn } from '../system/reach';
import { natsName } from '../system/simulated-nats';
import { addressesOf, type Container } from './docker/container';
import type { DockerHost } from './docker/docker-host';
import { backUp, restore } from './backups';
import { Scenario } from './scenario';

let cluster: Scenario;
let worker: DockerHost;
let db: Container;

beforeEach(async () => {
  cluster = await Scenario.start([26, 26]);
  worker = cluster.host('h2');
  await cluster.run(cluster.host('h1'), { name: 'client' });
  db = await cluster.run(worker, { name: 'db' });
  await cluster.wait(2_000);
});

/** Returns the worker's containers that the other host does not reach, with the reason. */
function unreachable(): string[] {
  return worker.engine.containers.flatMap(({ spec, run, error }) => {
    const to = pluggedOn(worker).find(({ sandbox }) => sandbox === run?.sandbox);
    const from = pluggedOn(cluster.host('h1')).find(({ netns }) => netns === to?.netns);
    const lost = from && to ? lostBetween(cluster.hosts, from, to) : error || 'no interface';
    return lost === null ? [] : `${spec.name}: ${lost}`;
  });
}

/** Loses the messages of one direction whose subject contains the text. */
function loseMessages(sender: string, receiver: string, text: string): { mockRestore(): void } {
  const { network } = cluster.nats;
  const send = network.send.bind(network);
  return jest.spyOn(network, 'send').mockImplementation((from, to, parcel, subject) => {
    const isLost = from === sender && to === receiver && subject?.includes(text);
    if (!isLost) send(from, to, parcel, subject);
  });
}

async function expectReachableUntilManagerIsBack(): Promise<void> {
  await cluster.wait();
  expect(unreachable()).toEqual([]);
  await cluster.endOutage();
  expect(unreachable()).toEqual([]);
}

it('keeps containers with fixed MACs plugged in when their host boots before the manager', async () => {
  for (const index of [1, 2, 3, 4, 5])
    await cluster.run(worker, { name: `c${index}`, mac: `02:00:00:00:00:0${index}` });
  await cluster.wait(2_000);
  cluster.turnManagersOff();
  cluster.turnOff(worker);
  await cluster.boot(worker);
  await expectReachableUntilManagerIsBack();
});

it('still reaches a restarted container when the manager returns and its agent is away', async () => {
  cluster.turnManagersOff();
  await cluster.finish(worker.engine.restart(db));
  await cluster.wait();
  worker.killAgent();
  await cluster.wait(20_000);
  cluster.turnManagersOn();
  await cluster.wait(30_000);
  expect(unreachable()).toEqual([]);
});

it('keeps containers plugged in whose host has booted from an older copy of its folder', async () => {
  const web = await cluster.run(worker, { name: 'web', mac: '02:00:00:00:00:01' });
  await cluster.wait(2_000);
  const putBack = worker.snapshot();
  for (const container of [db, db, web]) {
    await cluster.finish(worker.engine.restart(container));
    await cluster.wait(1_000);
  }
  cluster.turnManagersOff();
  cluster.turnOff(worker);
  putBack();
  await cluster.boot(worker);
  await expectReachableUntilManagerIsBack();
});

it('starts all 32 containers of a host that shuts down and boots without a manager', async () => {
  await cluster.run(cluster.host('h1'), { name: 'second', networkId: 'n2' });
  for (let index = 1; index < 32; index += 1)
    await cluster.run(worker, { name: `c${index}`, networkId: index <= 6 ? 'n2' : 'n1' });
  await cluster.wait(2_000);
  await cluster.finish(worker.shutDown());
  await cluster.wait(500);
  cluster.turnOff(worker);
  cluster.turnManagersOff();
  await cluster.boot(worker);
  await expectReachableUntilManagerIsBack();
});

// The longer the agent stays away, the more of the engine's calls are lost.
it.each([35, 65, 90, 180])(
  'restarts containers that crash without a manager, %i s before their stopped agent returns',
  async (seconds) => {
    const web = await cluster.run(worker, { name: 'web', mac: '02:00:00:00:00:01' });
    await cluster.wait(2_000);
    cluster.turnManagersOff();
    // The next agent then knows of the outage from its start.
    await cluster.wait(12_000);
    worker.killAgent();
    await cluster.wait(40_000);
    const restarts = Promise.all([db, web].map((container) => worker.engine.crash(container)));
    await cluster.wait(seconds * 1_000);
    worker.startAgent();
    await cluster.finish(restarts);
    await expectReachableUntilManagerIsBack();
  },
);

// The agent's first list still has the container, and its inspection finds none.
it('forgets a container whose removal has waited for a stopped agent, without a manager', async () => {
  cluster.turnManagersOff();
  await cluster.wait(12_000);
  worker.killAgent();
  await cluster.wait(40_000);
  const removal = worker.engine.remove(db);
  await cluster.wait(43_000);
  worker.startAgent();
  await cluster.finish(removal);
  await cluster.wait();
  expect(pluggedOn(worker)).toEqual([]);
});

it('drains the traffic of a host that cannot reach NATS and has restarted a backend', async () => {
  cluster.nats.network.cut(worker.id, natsName);
  cluster.nats.network.cut(natsName, worker.id);
  await cluster.finish(worker.engine.restart(db));
  await cluster.wait();
  await cluster.ask(drainHostContract, { host: worker.id, isDraining: true, traffic: true });
  await cluster.wait();
  const { kernel } = cluster.host('h1');
  const slots = kernel.networks
    .flatMap((netns) => kernel.all(netns, 'element'))
    .filter(({ set }) => set === 'sk-slots-ipv4');
  expect(new Set(slots.map(({ value }) => value))).toEqual(new Set(['10.1.0.2']));
});

it('names a container whose first start has failed, and leaves its start to its user', async () => {
  cluster.turnManagersOff();
  const refused = await cluster.run(worker, { name: 'new' });
  await cluster.wait();
  expect(worker.runtimes.problems()).toMatchObject([
    { code: 'start_failed', message: expect.stringMatching(/\bnew\b/) },
  ]);
  await cluster.endOutage();
  expect(refused.run).toBeUndefined();
  await cluster.finish(worker.engine.start(refused));
  await cluster.wait();
  expect([...unreachable(), ...worker.runtimes.problems()]).toEqual([]);
});

it('starts a replica after a drain, but no container that has moved to another host', async () => {
  const ofShop = { name: 'pg', project: 'shop', service: 'pg' };
  await cluster.run(cluster.host('h1'), { name: 'web' });
  const web = await cluster.run(worker, { name: 'web' });
  const pg = await cluster.run(worker, ofShop);
  await cluster.ask(drainHostContract, { host: worker.id, isDraining: true });
  await cluster.wait();
  for (const container of [pg, web]) await cluster.finish(worker.engine.crash(container));
  await cluster.wait();
  worker.killAgent();
  await cluster.ask(moveServiceContract, { network: 'n1', service: 'pg', host: 'h1' });
  await cluster.run(cluster.host('h1'), ofShop);
  await cluster.ask(drainHostContract, { host: worker.id, isDraining: false });
  worker.startAgent();
  await cluster.wait();
  expect([web.run !== undefined, pg.run]).toEqual([true, undefined]);
  expect(worker.runtimes.problems()).toMatchObject([{ code: 'start_failed', containers: ['pg'] }]);
});

it('starts a replica whose namesake on another host was stopped at the refusal', async () => {
  const { engine } = cluster.host('h1');
  const namesake = await cluster.run(cluster.host('h1'), { name: 'db' });
  await cluster.ask(drainHostContract, { host: worker.id, isDraining: true });
  await cluster.wait();
  await cluster.finish(engine.stop(namesake));
  await cluster.wait();
  cluster.turnOff(worker);
  await cluster.boot(worker);
  await cluster.wait();
  expect(db.run).toBeUndefined();
  await cluster.finish(engine.start(namesake));
  await cluster.wait();
  await cluster.ask(drainHostContract, { host: worker.id, isDraining: false });
  await cluster.wait();
  expect([db.run !== undefined, worker.runtimes.problems()]).toEqual([true, []]);
});

it('keeps the address of a restarting container from a stopped one that the host has forgotten', async () => {
  const { engine } = worker;
  const forgotten = engine.create({ name: 'forgotten', networkId: 'n1', service: 'api' });
  forgotten.listed = { state: 'exited' };
  cluster.turnManagersOff();
  await cluster.finish(engine.stop(db));
  await cluster.wait(12_000);
  await cluster.finish(Promise.all([engine.start(forgotten), engine.start(db)]));
  expect([db.run !== undefined, forgotten.run]).toEqual([true, undefined]);
});

it('reaches a container whose attach was committed just before its agent and the manager failed', async () => {
  cluster = await Scenario.start([29, 29]);
  worker = cluster.host('h2');
  for (const host of cluster.hosts.values()) await cluster.run(host, { name: `on-${host.id}` });
  const { nats, simulation } = cluster;
  const { engine } = worker;
  // A recreated container asks a manager for its former address. Without one, it takes a spare.
  await cluster.finish(engine.remove(await cluster.run(worker, { name: 'web' })));
  await cluster.wait();
  await cluster.ask(updateNetworkContract, { network: 'n1', change: { spares: 2 } });
  await cluster.wait();
  nats.network.cut(natsName, 'h2');
  const starting = engine.start(engine.create({ name: 'web', networkId: 'n1', service: 'api' }));
  simulation.ran();
  await cluster.wait(300);
  worker.killAgent();
  cluster.turnManagersOff();
  nats.network.heal(natsName, 'h2');
  worker.startAgent();
  await cluster.finish(starting);
  await expectReachableUntilManagerIsBack();
});

it('starts a container soon if the manager fails while it waits for another host', async () => {
  const { queue } = cluster.simulation;
  await cluster.finish(worker.engine.stop(db));
  cluster.nats.network.cut(natsName, 'h1');
  const starting = worker.engine.start(db);
  await cluster.finish(Promise.resolve());
  await cluster.wait(500);
  expect(db.run).toBeUndefined();
  const failedAtMs = queue.nowMs;
  cluster.turnManagersOff();
  await cluster.finish(starting);
  expect(db.run).toBeDefined();
  expect(queue.nowMs - failedAtMs).toBeLessThan(3_000);
});

it('keeps the address of a container from a new one whose start waits for a lost host', async () => {
  const { engine } = worker;
  cluster.turnManagersOff();
  await cluster.wait(30_000);
  await cluster.finish(engine.stop(db));
  cluster.turnOff(cluster.host('h1'));
  const added = engine.create({ name: 'added', networkId: 'n1', service: 'api' });
  await cluster.finish(Promise.all([engine.start(added), engine.start(db)]));
  expect([added.error, db.error]).toEqual([expect.stringContaining('no spare address'), '']);
});

it('gives a container its address again after Docker has given up a start without the agent', async () => {
  cluster = await Scenario.start([29, 29]);
  worker = cluster.host('h2');
  const { engine } = worker;
  await cluster.run(cluster.host('h1'), { name: 'client' });
  db = await cluster.run(worker, { name: 'db' });
  const addresses = addressesOf(db.run);
  await cluster.wait(2_000);
  cluster.turnManagersOff();
  await cluster.finish(engine.stop(db));
  // The start waits for this host, and so is still under way when the agent ends.
  cluster.overlay.cut('h2', 'h1');
  const givenUp = engine.start(db);
  cluster.simulation.ran();
  await cluster.wait(200);
  worker.killAgent();
  cluster.overlay.heal('h2', 'h1');
  await cluster.finish(givenUp);
  expect(db.run).toBeUndefined();
  worker.startAgent();
  await cluster.finish(engine.start(db));
  expect(addressesOf(db.run)).toEqual(addresses);
});

// Docker 26 does not say which of the two asks. So the host asks a manager for new addresses.
it.each([
  ['has granted them new addresses, and waits for another host', natsName, 'h1'],
  ['has granted them new addresses, which their host has not heard', natsName, 'h2'],
  ['has not got their requests', 'h2', natsName],
])('restarts two containers at once if the manager fails when it %s', async (_, from, to) => {
  const { engine } = worker;
  const containers = [db, await cluster.run(worker, { name: 'web' })];
  await cluster.wait(2_000);
  for (const container of containers) await cluster.finish(engine.stop(container));
  await cluster.wait(2_000);
  cluster.nats.network.cut(from, to);
  const starts = Promise.all(containers.map((container) => engine.start(container)));
  cluster.simulation.ran();
  await cluster.wait(1_000);
  expect(containers.filter(({ run }) => run)).toEqual([]);
  cluster.turnManagersOff();
  cluster.nats.network.heal(from, to);
  await cluster.finish(starts);
  expect(containers.map(({ error }) => error)).toEqual(['', '']);
  await cluster.endOutage();
  expect(unreachable()).toEqual([]);
});

it('restarts two containers at once if the manager has answered, but its share never comes', async () => {
  const { engine } = worker;
  const containers = [db, await cluster.run(worker, { name: 'web' })];
  await cluster.wait(2_000);
  for (const container of containers) await cluster.finish(engine.stop(container));
  await cluster.wait(2_000);
  const lossOfPushes = loseMessages(natsName, 'h2', '.program');
  const starts = Promise.all(containers.map((container) => engine.start(container)));
  cluster.simulation.ran();
  await cluster.wait(4_500);
  expect(containers.filter(({ run }) => run)).toEqual([]);
  cluster.turnManagersOff();
  lossOfPushes.mockRestore();
  await cluster.finish(starts);
  expect(containers.map(({ error }) => error)).toEqual(['', '']);
  await cluster.endOutage();
  expect(unreachable()).toEqual([]);
});

it('leaves Docker time to go on if a repeated attach is lost with the manager', async () => {
  const { engine } = worker;
  const { queue } = cluster.simulation;
  const containers = [db, await cluster.run(worker, { name: 'web' })];
  await cluster.wait(2_000);
  for (const container of containers) await cluster.finish(engine.stop(container));
  await cluster.wait(2_000);
  loseMessages('h2', natsName, '.attach-own');
  const starts = Promise.all(containers.map((container) => engine.start(container)));
  cluster.simulation.ran();
  await cluster.wait(5_000);
  const lostAtMs = queue.nowMs;
  cluster.nats.network.cut('h2', natsName);
  await cluster.finish(starts);
  expect(containers.map(({ error }) => error)).toEqual(['', '']);
  // The limit of Docker's call ends 10 s after the manager's last answer.
  expect(queue.nowMs - lostAtMs).toBeLessThan(8_000);
});

it('gives up on a failed manager while Docker still has time to wait for a lost host', async () => {
  const { engine } = worker;
  const containers = [db, await cluster.run(worker, { name: 'web' })];
  await cluster.wait(2_000);
  for (const container of containers) await cluster.finish(engine.stop(container));
  await cluster.wait(2_000);
  cluster.turnOff(cluster.host('h1'));
  const startedAtMs = cluster.simulation.queue.nowMs;
  const starts = Promise.all(containers.map((container) => engine.start(container)));
  cluster.simulation.ran();
  await cluster.wait(1_000);
  expect(containers.filter(({ run }) => run)).toEqual([]);
  cluster.turnManagersOff();
  await cluster.finish(starts);
  expect(containers.map(({ error }) => error)).toEqual(['', '']);
  expect(cluster.simulation.queue.nowMs - startedAtMs).toBeLessThan(8_000);
});

it('still reaches a restarted container when it learns late of the grant of its address', async () => {
  const { network } = cluster.nats;
  const cutOff = (host: string, change: 'cut' | 'heal'): void => {
    network[change](host, natsName);
    network[change](natsName, host);
  };
  for (const host of cluster.hosts.values())
    await cluster.run(host, { name: `on-${host.id}`, networkId: 'n2' });
  const former = await cluster.run(worker, { name: 'former', networkId: 'n2' });
  const [address = ''] = addressesOf(former.run).map(bare);
  await cluster.wait(2_000);
  cutOff('h1', 'cut');
  await cluster.finish(worker.engine.remove(former));
  await cluster.wait();
  const next = await cluster.run(worker, { name: 'next', networkId: 'n2', address });
  await cluster.wait();
  cutOff('h2', 'cut');
  await cluster.finish(worker.engine.restart(next));
  await cluster.wait(20_000);
  expect(unreachable()).toEqual([]);
  cutOff('h1', 'heal');
  for (let waitedMs = 0; waitedMs < 15_000; waitedMs += 100) {
    await cluster.wait(100);
    expect(unreachable()).toEqual([]);
  }
});

it('keeps the network of a container whose fixed MAC a restored store gives to its predecessor', async () => {
  const spec = { name: 'licensed', mac: '02:00:00:00:02:99' };
  const former = await cluster.run(worker, spec);
  await cluster.wait();
  const backup = backUp(cluster);
  // The successor starts on a spare, so the host keeps the addresses of both.
  await cluster.ask(updateNetworkContract, { network: 'n1', change: { spares: 2 } });
  await cluster.wait();
  await cluster.finish(worker.engine.stop(former));
  const next = await cluster.run(worker, { ...spec, name: 'successor' });
  await cluster.wait();
  await cluster.finish(restore(cluster, backup));
  await cluster.converge();
  await cluster.wait();
  expect(cluster.committed.state.holderOf('n1', next.spec.name)?.mac).toBe(spec.mac);
});
