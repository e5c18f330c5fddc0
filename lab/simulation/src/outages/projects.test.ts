// Compose projects that share names and a network (P16), with the production agent, plugin,
// registry and actor.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { addressesOf, type Container } from './docker/container';
import { Projects } from './projects';

let projects: Projects;
let proxy: Container;

beforeEach(async () => {
  projects = await Projects.start();
  proxy = projects.proxyOn('h3');
});

describe.each(['on', 'off'] as const)('with the manager %s', (manager) => {
  beforeEach(async () => {
    if (manager === 'off') projects.cluster.turnManagersOff();
    await projects.cluster.wait(manager === 'off' ? 10_000 : 0);
  });

  it('a plain name means the own project, and otherwise one project', async () => {
    const blog = await projects.up('h1', 'blog', ['app', 'web']);
    const shop = await projects.up('h2', 'shop', ['app', 'web']);
    const answers = () => [blog.web, shop.web, proxy].map((own) => projects.reached(own, 'app'));
    expect(answers()).toEqual([['blog on h1'], ['shop on h2'], ['blog on h1']]);
    expect(projects.reached(proxy, 'app.shop')).toEqual(['shop on h2']);
    expect(projects.reached(shop.web, 'app.blog')).toEqual(['blog on h1']);
    await projects.run('stop', blog.app);
    await projects.run('recreate', shop.app);
    expect(answers()).toEqual([[], ['shop on h2'], []]);
    await projects.run('start', blog.app);
    expect(answers()).toEqual([['blog on h1'], ['shop on h2'], ['blog on h1']]);
  });

  it('a start on a second host fails, and says where the service is and what to do', async () => {
    const first = await projects.up('h1', 'shop', ['db', 'web']);
    const { worker, db } = await projects.up('h2', 'shop', ['worker', 'db']);
    expect(db.error).toMatch(
      /service_elsewhere: db\.shop is on h1.*--no-deps.*project name.*skein\.hosts=h1,h2.*skein service move \S+ db\.shop h2/,
    );
    await projects.run('restart', first.db);
    await projects.run('recreate', first.db);
    await projects.run('start', db);
    expect(db.run).toBeUndefined();
    expect(projects.reached(worker, 'db')).toEqual(['shop on h1']);
  });

  it('a service runs on the hosts that its label names, and on no other', async () => {
    const labels = { 'skein.hosts': 'h1, H2' };
    for (const host of ['h1', 'h2']) await projects.up(host, 'shop', ['web'], { labels });
    const { web } = await projects.up('h3', 'shop', ['web'], { labels });
    expect(web.error).toContain('would have to admit each of h1, h2, h3');
    expect(projects.reached(proxy, 'web')).toEqual(['shop on h1', 'shop on h2']);
  });
});

it('the oldest service has a plain name, and the next one gets it after its removal', async () => {
  const shop = await projects.up('h1', 'shop', ['app']);
  await projects.up('h2', 'blog', ['app']);
  await projects.run('recreate', shop.app);
  expect(projects.reached(proxy, 'app')).toEqual(['shop on h1']);
  await projects.run('remove', shop.app);
  expect(projects.reached(proxy, 'app')).toEqual(['blog on h2']);
});

it('a stopped service stays with its host until its container is removed', async () => {
  const first = await projects.up('h1', 'shop', ['db'], { isJob: true });
  await projects.run('stop', first.db);
  const { db } = await projects.up('h2', 'shop', ['db']);
  expect(db.error).toContain('db.shop is on h1');
  await projects.run('remove', first.db);
  await projects.run('start', db);
  expect(projects.reached(proxy, 'db')).toEqual(['shop on h2']);
});

it('a service that is spread without a label restarts, is replaced and boots', async () => {
  await projects.setSpread(true);
  const replicas = [
    await projects.up('h1', 'shop', ['web']),
    await projects.up('h2', 'shop', ['web']),
  ];
  await projects.setSpread(false);
  for (const command of ['restart', 'recreate'] as const)
    for (const { web } of replicas) await projects.run(command, web);
  for (const id of ['h1', 'h2']) await projects.reboot(id, 30_000);
  expect(projects.reached(proxy, 'web')).toEqual(['shop on h1', 'shop on h2']);
  expect((await projects.up('h3', 'shop', ['web'])).web.error).toContain('is on h1, h2');
});

it.each(['h1', 'h2'])('a service of the lost host %s moves only by a command', async (lost) => {
  const old = await projects.up(lost, 'shop', ['db']);
  projects.cluster.turnOff(projects.cluster.host(lost));
  await projects.cluster.wait(30_000);
  const { db } = await projects.up('h3', 'shop', ['db']);
  expect(db.error).toMatch(/is on h\d( \(down\))?, .*skein service move/);
  await projects.move('shop', 'db', 'h3');
  await projects.run('start', db);
  await projects.cluster.boot(projects.cluster.host(lost));
  await projects.settle(15_000);
  expect(projects.reached(projects.proxyOn(lost), 'db')).toEqual(['shop on h3']);
  await projects.run('remove', db);
  await projects.run('restart', old.db);
  expect(old.db.error).toContain('db.shop is on h3');
});

it('the copy that the store had first keeps the service when a cut-off host returns', async () => {
  await projects.cutOff('h2');
  await projects.up('h2', 'shop', ['db']);
  await projects.up('h1', 'shop', ['db']);
  await projects.reconnect('h2');
  for (const id of ['h1', 'h2', 'h3'])
    expect(projects.reached(projects.proxyOn(id), 'db')).toEqual(['shop on h1']);
});

it('a restore does not take a move back while the former host is off', async () => {
  await projects.up('h1', 'shop', ['db']);
  projects.backUp();
  await projects.move('shop', 'db', 'h2');
  await projects.up('h2', 'shop', ['db']);
  await projects.restore();
  await projects.reboot('h1', 1_000);
  expect(projects.reached(proxy, 'db')).toEqual(['shop on h2']);
});

it('of two copies that start at the same time, one fails', async () => {
  const copies = ['h1', 'h2'].map((host) => projects.create(host, 'shop', 'db'));
  const starts = copies.map((copy) => projects.hostOf(copy).engine.start(copy));
  await projects.cluster.finish(Promise.all(starts));
  await projects.cluster.wait(3_000);
  expect(copies.filter(({ error }) => error.includes('service_elsewhere'))).toHaveLength(1);
  expect(projects.reached(proxy, 'db')).toHaveLength(1);
});

it('a service address does not pass to the next project that has the name', async () => {
  const labels = { 'skein.service.address': 'true' };
  const { state } = projects.cluster.committed;
  const addressOfApp = () => state.servicesOf('n1').get('app')?.record?.addresses;
  const shop = await projects.up('h1', 'shop', ['app'], { labels });
  const ofShop = addressOfApp();
  await projects.run('recreate', shop.app);
  expect(addressOfApp()).toEqual(ofShop);
  await projects.run('remove', shop.app);
  await projects.up('h2', 'blog', ['app'], { labels });
  expect(projects.reached(proxy, 'app')).toEqual(['blog on h2']);
  expect(addressOfApp()?.filter((address) => !ofShop?.includes(address))).toHaveLength(2);
});

it('no address goes to another container when a host with Docker 26 boots', async () => {
  const sites = Object.values(await projects.up('h1', 'sites', ['a', 'b', 'c', 'd', 'e']));
  const holders = new Map<string | undefined, string>();
  for (let boots = 0; boots < 3; boots += 1) {
    for (const { run: endpoint, spec } of sites) {
      const [address] = addressesOf(endpoint);
      expect([address, holders.get(address) ?? spec.name]).toEqual([expect.any(String), spec.name]);
      holders.set(address, spec.name);
    }
    await projects.reboot('h1', 0);
  }
});
