// An agent of 0.6.0 kept port 7946 when a swarm came later. An upgrade leaves it there.

import { beforeAll, expect, it } from '@jest/globals';
import { addSmallHost, earlierRelease, joinCommandIn } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, signal, soon, webServer } from '../booted-hosts';

const both = ['h1', 'h2'] as const;

describeWherePossible(lacking, 'a host of 0.6.0 with a later swarm', () => {
  const world = new BootedHosts();

  beforeAll(async () => {
    const oldPackage = await earlierRelease('package', '0.6.0', { home, signal });
    await Promise.all(both.map((host) => addSmallHost(world.hosts, host, oldPackage)));
  }, prepareMs);

  it('keeps its ports in an upgrade, and reports the one that the swarm has missed', async () => {
    await world.on('h2', joinCommandIn(await world.on('h1', 'skein init')));
    await world.on('h1', 'skein network create web');
    await world.on('h1', `docker run -d --name shop --network web ${webServer('served')}`);
    await soon(() => world.on('h2', 'docker run --rm --network web busybox wget -qO- shop'));
    await world.on('h2', 'docker swarm init --advertise-addr 192.0.2.2');
    const before = await world.portsOf(both);

    for (const host of both) await world.install(host);
    await soon(async () => expect(await world.faultsOf('h2')).toContain('swarm_port_missed'));
    expect(await world.portsOf(both)).toEqual(before);
  });

  it('boots with both networks', async () => {
    await world.cutAndBoot('h2');
    await soon(() => world.on('h2', 'docker network create -d overlay --attachable later'));
    const networks = 'docker run --rm --network later busybox true; docker run --rm --network web';
    expect(await soon(() => world.on('h2', `${networks} busybox wget -qO- shop`))).toBe('served');
  });
});
