// `skein install` upgrades three managers and a worker of the last release under traffic. It is
// killed in each step.
// Runs alone: it counts failed requests.

import { beforeAll, expect, it } from '@jest/globals';
import { addSmallHost, earlierRelease, joinCommandIn, lastRelease } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { probeDuring, serveIn, startPlace, type Client } from '../upgrade/probes';
import { Laptop } from './laptop';

const ids = ['h1', 'h2', 'h3', 'h4'] as const;
/** The worker is named first, but must be upgraded last. */
const install = 'install h4 h1 h2 h3 --yes';

describeWherePossible(
  lacking ?? lackingProgram('ssh', 'openssh-client'),
  `skein install on ${lastRelease}`,
  () => {
    const world = new BootedHosts('reader');
    const clients: Client[] = [];
    let laptop: Laptop;
    const oldHosts = async (): Promise<string[]> => {
      const versions = await Promise.all(
        ids.map((id) => world.on(id, 'flock /root skein --version')),
      );
      return ids.filter((_, at) => versions[at]!.startsWith(lastRelease));
    };

    beforeAll(async () => {
      const { hosts } = world;
      const oldPackage = await earlierRelease('package', lastRelease, { home, signal });
      await Promise.all(ids.map((id) => addSmallHost(hosts, id, oldPackage)));
      const join = joinCommandIn(await world.on('h1', 'skein init'));
      for (const id of ids.slice(1)) await world.on(id, join);
      await world.on(
        'h1',
        'skein host promote h2; skein host promote h3; skein network create shop',
      );
      for (const id of ids) {
        const place = await startPlace(hosts, id, `on-${id}`, '--network shop');
        await serveIn(hosts, place);
        clients.push({ place, targets: [`on-${ids.at(ids.indexOf(id) - 1)}:80`] });
      }
      laptop = new Laptop(hosts);
      await laptop.meet(...ids);
    }, prepareMs);

    it('refuses to upgrade a worker before all managers', async () => {
      expect((await laptop.skein('install h1 h4 --yes')).said).toContain('Name them too');
      expect(await oldHosts()).toEqual(ids);
    });

    it('stops at a host that is not healthy, and names it', async () => {
      await world.on('h2', 'systemctl stop skein-agent');
      const { code, said } = await laptop.skein(install);
      expect(said).toContain('waiting, because h2 is not up');
      expect(said).toContain('The upgrade has stopped, because h2 is not up');
      expect(code).not.toBe(0);
      expect(await oldHosts()).toEqual(ids);
      await world.on('h2', 'systemctl start skein-agent');
    });

    it(
      'fails no request',
      async () => {
        const { sent, failures } = await probeDuring(world.hosts, clients, async () => {
          const kill = async (killAt: string): Promise<void> => {
            const { code, said } = await laptop.skein(install, { killAt });
            expect(`${killAt} ${code}\n${said}`).toMatch(`${killAt} 137\n`);
          };
          // During the backup, and while the package travels.
          for (const killAt of ['cluster backup', 'sha256sum']) await kill(killAt);
          const backup = 'sha256sum /var/lib/skein-backups/before-*';
          // While each host installs the package.
          let firstBackup: string | undefined;
          for (const [at, id] of ids.entries()) {
            await killWhileInstalling(id);
            await soon(async () => expect(await oldHosts()).toEqual(ids.slice(at + 1)));
            firstBackup ??= await world.on('h1', backup);
          }
          await kill('cluster test');
          expect(await laptop.skein(install)).toMatchObject({ code: 0 });
          expect(await world.on('h1', backup)).toBe(firstBackup);
        });
        process.stderr.write(`upgrade: ${JSON.stringify({ sent, failed: failures })}\n`);
        expect(failures).toEqual([]);
      },
      prepareMs,
    );

    async function killWhileInstalling(host: (typeof ids)[number]): Promise<void> {
      const running = laptop.skein(install);
      await world.on(
        host,
        'timeout 200 sh -c "until pgrep -x dpkg-deb && pgrep -x apt-get; do sleep 0.05; done"',
      );
      await laptop.kill();
      expect(await running).toMatchObject({ code: 137 });
    }
  },
);
