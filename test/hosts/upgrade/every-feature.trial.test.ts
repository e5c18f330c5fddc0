// apt takes a cluster from the last release to this one, one host after the other, and the backup
// takes it back, as docs/runbooks/upgrade.md describes it. Clients use every feature meanwhile,
// in containers of Docker, of root's Podman and of a rootless user.
// Runs alone: it counts lost packets.

import { beforeAll, expect, it } from '@jest/globals';
import { addSmallHost, earlierRelease, lastRelease, type HostId } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { captureClearFrames } from './clear-frames';
import { allHosts, edgeHosts, edgePort, EveryFeature, managers, mutedCode } from './every-feature';
import { probeDuring, type Failure } from './probes';

const trialMs = 900_000;
const backup = '/root/before-upgrade.skein-backup';
const askWeb = `docker run --rm --network shop --label role=client busybox sh -c 'echo hello | nc web 80'`;
const forwardToWeb = `skein forward shop web 18080:80 >/dev/null 2>&1 & trap "kill $!" EXIT
  timeout 90 sh -c 'until ss -Htln | grep -q :18080; do sleep 0.1; done'
  echo hello | busybox nc 127.0.0.1 18080`;

type Steps = readonly (readonly [name: string, run: () => Promise<unknown>])[];

describeWherePossible(
  lacking ?? lackingProgram('tcpdump') ?? (await lackingWireguard()),
  `a cluster of ${lastRelease} with every feature in use`,
  () => {
    const world = new BootedHosts('rootless');
    let features: EveryFeature;
    let oldPackage = '';

    beforeAll(async () => {
      oldPackage = await earlierRelease('package', lastRelease, { home, signal });
      await Promise.all(allHosts.map((host) => addSmallHost(world.hosts, host, oldPackage)));
      features = new EveryFeature(world.hosts);
      await features.setUp();
      await expectContainersWork();
      await world.on('h1', 'skein export >/root/skein.yaml');
      await soon(() => world.on('h1', 'skein doctor'));
      await world.on('h1', `skein cluster backup ${backup}`);
    }, prepareMs);

    /** Waits as the runbook says. A new container must then work on the host. */
    async function untilBack(host: HostId): Promise<void> {
      await soon(() => world.on('h1', "skein cluster status | grep 'tolerates 1 more'"));
      await soon(async () => expect(await world.on(host, askWeb)).toBe('hello'));
    }

    async function expectContainersWork(): Promise<void> {
      await features.sites.expectStartsWork();
      await features.projects.expectServed();
    }

    const problemCodes = async (): Promise<string[]> =>
      (await features.problems()).map(({ code }) => code);

    /** Runs the steps under traffic, and prints the figures. Returns what has failed. */
    async function failuresOf(title: string, steps: Steps): Promise<Failure[]> {
      const begun: { name: string; fromMs: number }[] = [{ name: 'before', fromMs: 0 }];
      const stopEncrypted = await captureClearFrames(world.hosts, 'secret');
      const stopClear = await captureClearFrames(world.hosts, 'shop');
      const { sent, failures } = await probeDuring(world.hosts, features.clients, async () => {
        for (const [name, step] of steps) {
          begun.push({ name, fromMs: Date.now() });
          await step();
        }
      });
      const encrypted = await stopEncrypted();
      const clear = await stopClear();
      const clearFrames = { secret: encrypted.count, shop: clear.count };
      const counts: Record<string, number> = {};
      for (const { client, target, kind, reason, atMs } of failures) {
        const step = begun.findLast(({ fromMs }) => fromMs <= atMs)?.name;
        const line = `${step}: ${kind} from ${client} to ${target}, ${reason}`;
        counts[line] = (counts[line] ?? 0) + 1;
      }
      const figures = JSON.stringify({ sent, clearFrames, failed: counts }, null, 2);
      process.stderr.write(`${title}: ${figures}\n`);
      // The frames of the clear network show that the capture would see those of the other one.
      expect(clear.count).toBeGreaterThan(0);
      expect(encrypted.output).toMatch(/^0 packets captured$/m);
      // A fenced network pauses if an agent takes longer to restart than its lease lasts.
      return failures.filter(({ client, kind }) => client !== 'tenant' || kind !== 'udp');
    }

    /** By default, installs the package of this clone. */
    function installing(hosts: readonly HostId[], file?: string): Steps {
      return hosts.map((host) => [
        host,
        () => world.install(host, file).then(() => untilBack(host)),
      ]);
    }

    const testing: Steps = [['test', () => soon(() => world.on('h1', 'skein cluster test'))]];

    async function auditFindings(): Promise<string[]> {
      const { stdout } = await world.hosts.try('h1', 'skein address audit --json');
      return JSON.parse(stdout).findings.map(({ message }: { message: string }) => message);
    }

    async function expectSameCluster(): Promise<void> {
      await world.on('h1', 'skein diff --prune -f /root/skein.yaml');
      expect(await world.on('h1', forwardToWeb)).toBe('hello');
      expect(await world.on('h1', 'skein discovery list')).toMatch(/web-h2[^]*web-h4/);
      await soon(() => world.on('h1', 'skein doctor'));
      await soon(async () => {
        const muted = { code: mutedCode, isMuted: true };
        expect(await features.problems()).toContainEqual(expect.objectContaining(muted));
      });
      for (const host of edgeHosts) {
        const ask = (port: number): Promise<string> =>
          world.on(host, `busybox wget -qO- 127.0.0.1:${edgePort}/ports/${port}`);
        await soon(() => ask(8000));
        await expect(ask(8999)).rejects.toThrow('503');
      }
      expect(await auditFindings()).toEqual([]);
    }

    it(
      'is upgraded without a failed request, a lost packet or a clear frame, and keeps its ports',
      async () => {
        const before = await world.portsOf(allHosts);
        const failures = await failuresOf('upgrade', [
          ...installing(managers),
          ['containers on the old worker', expectContainersWork],
          ...installing(['h4']),
          ['containers on the new worker', expectContainersWork],
          ...testing,
        ]);
        expect(failures.slice(0, 20)).toEqual([]);
        expect(await world.portsOf(allHosts)).toEqual(before);
      },
      trialMs,
    );

    it('is the same cluster after the upgrade', expectSameCluster);

    it('lists the second copy, and keeps each service on its hosts through a restart', async () => {
      await soon(async () => expect(await problemCodes()).toContain('second_copy'));
      await features.projects.restart();
      await soon(() => features.projects.expectServed());
    });

    it('lets Compose replace a service that is spread, and advises the label', async () => {
      const notes = () => world.on('h1', 'skein doctor --all || true');
      expect(await notes()).toContain("skein.hosts: 'h1,h4'");
      for (const labels of ['version: two', 'skein.hosts: "h1,h4"']) {
        for (const host of ['h1', 'h4'] as const) {
          await features.projects.deployFiles(host, labels);
          await soon(() => features.projects.expectServed());
        }
      }
      expect(await notes()).not.toContain('files.wiki');
    });

    it(
      'goes back by its backup, and opens nothing meanwhile',
      async () => {
        await world.on('h1', 'skein network create later');
        const failures = await failuresOf('way back', [
          ...installing(allHosts.toReversed(), oldPackage),
          ['restore', () => world.on('h1', `skein cluster restore ${backup} --yes`)],
          ...testing,
        ]);
        // The way back may interrupt traffic.
        expect(failures.filter(({ kind }) => kind === 'forbidden')).toEqual([]);
        expect(await world.on('h1', 'skein network list')).not.toContain('later');
      },
      trialMs,
    );

    it(
      'is the same cluster after the restore, and serves every client',
      async () => {
        for (const host of allHosts) {
          expect(await world.on(host, 'skein --version')).toContain(lastRelease);
          await untilBack(host);
        }
        await expectSameCluster();
        await expectContainersWork();
        expect((await failuresOf('restored', testing)).slice(0, 20)).toEqual([]);
      },
      trialMs,
    );
  },
);
