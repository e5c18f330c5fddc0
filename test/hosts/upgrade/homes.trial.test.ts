// A server and two homes are upgraded under traffic. One home has two hosts, and the other a router
// with random ports, so that each kind of path is in use.
// Runs alone: it counts failed requests.

import { beforeAll, expect, it } from '@jest/globals';
import { addressOf, addSmallHost, earlierRelease, joinCommandIn } from '@skein/application';
import { lastRelease } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { captureClearFrames } from './clear-frames';
import { probeDuring, serveIn, startPlace, type Client } from './probes';

const ids = ['h1', 'h2', 'h3', 'h4'] as const;

describeWherePossible(
  lacking ?? lackingProgram('tcpdump') ?? (await lackingWireguard()),
  `homes of ${lastRelease}`,
  () => {
    const world = new BootedHosts('host', 'debian-13', [], true);
    const clients: Client[] = [];

    const expectPaths = (): Promise<void> =>
      soon(async () => {
        const rows = (await world.on('h1', 'skein host matrix')).split('\n');
        expect(rows.find((row) => row.startsWith('h2 '))).toMatch(
          /ok.*encrypted.*ok.*relayed by h1.*ok.*clear/,
        );
      });

    beforeAll(async () => {
      const { hosts } = world;
      const oldPackage = await earlierRelease('package', lastRelease, { home, signal });
      hosts.putInSite('h4', '192.168.1.4', 'h2');
      await hosts.site('set_ports', 'h3', 'random');
      await Promise.all(ids.map((id) => addSmallHost(hosts, id, oldPackage)));
      const join = joinCommandIn(await world.on('h1', `skein init --address ${addressOf('h1')}`));
      for (const id of ids.slice(1)) await world.on(id, join);
      await world.on('h1', 'skein host relay h1; skein network create shop');
      for (const id of ids) {
        await soon(() => world.on(id, 'docker network inspect shop'));
        const place = await startPlace(hosts, id, `on-${id}`, '--network shop');
        await serveIn(hosts, place);
        const targets = ids.filter((other) => other !== id).map((other) => `on-${other}:80`);
        clients.push({ place, targets });
      }
      await expectPaths();
    }, prepareMs);

    it(
      'keep their paths, fail no request, and send no clear frame over the internet',
      async () => {
        const stopCapture = await captureClearFrames(world.hosts, 'shop');
        const { sent, failures } = await probeDuring(world.hosts, clients, async () => {
          for (const id of ids) {
            await world.install(id);
            await soon(() => world.on(id, 'skein status'));
            await expectPaths();
          }
          await soon(() => world.on('h1', 'skein doctor'));
        });
        process.stderr.write(`upgrade: ${JSON.stringify({ sent, failed: failures })}\n`);
        expect(failures).toEqual([]);
        expect(await stopCapture()).toMatchObject({ count: 0 });
      },
      prepareMs,
    );
  },
);
