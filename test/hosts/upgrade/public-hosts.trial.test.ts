// Two hosts with public addresses have talked in clear, and are upgraded while a firewall closes
// the tunnel's ports.
// Runs alone: it counts failed requests.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { addSmallHost, earlierRelease, joinCommandIn, lastRelease } from '@skein/application';
import { home } from '../../support/skein-command';
import {
  describeWherePossible,
  lackingProgram,
  stopAtFirstFailure,
} from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { captureClearFrames } from './clear-frames';
import { probeDuring, serveIn, startPlace, type Client } from './probes';

stopAtFirstFailure();

/** This retired range counts as public. It exists only on the link between these hosts. */
const addresses = { h1: '192.88.99.1', h2: '192.88.99.2' } as const;
const closeTunnel = `nft 'table ip closed { chain input { type filter hook input priority 0
  udp dport 51830-51831 drop; }; }'`;

describeWherePossible(
  lacking ?? lackingProgram('tcpdump') ?? (await lackingWireguard()),
  `public hosts of ${lastRelease} that talk in clear`,
  () => {
    const world = new BootedHosts();
    const clients: Client[] = [];
    const problems = (): Promise<string> => world.on('h1', 'skein problem list || true');
    let advice = '';

    async function clearFrameCount(): Promise<number> {
      const stop = await captureClearFrames(world.hosts, 'shop');
      await world.on('h1', 'docker exec one ping -c 3 two');
      return (await stop()).count;
    }

    beforeAll(async () => {
      const { hosts } = world;
      const oldPackage = await earlierRelease('package', lastRelease, { home, signal });
      for (const id of ['h1', 'h2'] as const) {
        await addSmallHost(hosts, id, oldPackage);
        await world.on(id, `ip address add ${addresses[id]}/24 dev eth0`);
      }
      const printed = await world.on('h1', `skein init --address ${addresses.h1} --no-encrypted`);
      await world.on('h2', `${joinCommandIn(printed)} --address ${addresses.h2}`);
      await world.on('h1', 'skein network create shop');
      const one = await startPlace(hosts, 'h1', 'one', '--network shop');
      const two = await startPlace(hosts, 'h2', 'two', '--network shop');
      for (const place of [one, two]) await serveIn(hosts, place);
      clients.push({ place: one, targets: ['two:80'] }, { place: two, targets: ['one:80'] });
      await world.on('h2', closeTunnel);
    }, prepareMs);

    it(
      'change to the tunnel only after it has answered, and fail no request',
      async () => {
        const { sent, failures } = await probeDuring(world.hosts, clients, async () => {
          for (const id of ['h1', 'h2'] as const) await world.install(id);
          await soon(async () => expect((advice = await problems())).toContain('talks in clear'));
          expect(await clearFrameCount()).toBeGreaterThan(0);
          await world.on('h2', 'nft delete table ip closed');
          await soon(async () => expect(await clearFrameCount()).toBe(0));
        });
        process.stderr.write(`upgrade: ${JSON.stringify({ sent, failed: failures })}\n`);
        // The two hosts change some milliseconds apart, and UDP repeats nothing.
        expect(failures.filter(({ kind }) => kind !== 'udp')).toEqual([]);
        await soon(async () => expect(await problems()).not.toContain('talks in clear'));
      },
      prepareMs,
    );

    it('talk in clear again when the operator refuses encryption', async () => {
      await world.on('h1', advised('table/hosts: skein cluster defaults --no-encrypted', advice));
      await soon(async () => expect(await clearFrameCount()).toBeGreaterThan(0));
    });
  },
);
