// apt takes a cluster from the last release to this one and back, one host after the other, as
// docs/runbooks/upgrade.md describes it. Clients use every feature meanwhile.
// Runs alone: it counts lost packets.

import { beforeAll, expect, it } from '@jest/globals';
import { addSmallHost, earlierRelease, lastRelease, type HostId } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { allHosts, EveryFeature } from './every-feature';
import { probeDuring, type Failure } from './probes';

const trialMs = 900_000;
const askWeb = `docker run --rm --network shop --label role=client busybox sh -c 'echo hello | nc web 80'`;
const forwardToWeb = `skein forward shop web 18080:80 >/dev/null 2>&1 & trap "kill $!" EXIT
  timeout 90 sh -c 'until ss -Htln | grep -q :18080; do sleep 0.1; done'
  echo hello | busybox nc 127.0.0.1 18080`;

describeWherePossible(
  lacking ?? (await lackingWireguard()),
  `a cluster of ${lastRelease} with every feature in use`,
  () => {
    const world = new BootedHosts();
    let features: EveryFeature;
    let oldPackage = '';

    beforeAll(async () => {
      oldPackage = await earlierRelease('package', lastRelease, { home, signal });
      await Promise.all(allHosts.map((host) => addSmallHost(world.hosts, host, oldPackage)));
      features = new EveryFeature(world.hosts);
      await features.setUp();
      await world.on('h1', 'skein export >/root/skein.yaml');
    }, prepareMs);

    /** Waits as the runbook says. A new container must then work on the host. */
    async function untilBack(host: HostId): Promise<void> {
      await soon(() => world.on('h1', "skein cluster status | grep 'tolerates 1 more'"));
      await soon(async () => expect(await world.on(host, askWeb)).toBe('hello'));
    }

    /** Installs the package on each host, and prints the figures. Returns what has failed. */
    async function failuresOf(hosts: readonly HostId[], file?: string): Promise<Failure[]> {
      const steps: { name: string; fromMs: number }[] = [{ name: 'before', fromMs: 0 }];
      const { sent, failures } = await probeDuring(world.hosts, features.clients, async () => {
        for (const host of hosts) {
          steps.push({ name: host, fromMs: Date.now() });
          await world.install(host, file);
          await untilBack(host);
        }
        await soon(() => world.on('h1', 'skein cluster test'));
      });
      const counts: Record<string, number> = {};
      for (const { client, target, kind, reason, atMs } of failures) {
        const step = steps.findLast(({ fromMs }) => fromMs <= atMs)?.name;
        const line = `${step}: ${kind} from ${client} to ${target}, ${reason}`;
        counts[line] = (counts[line] ?? 0) + 1;
      }
      const figures = JSON.stringify({ sent, failed: counts }, null, 2);
      process.stderr.write(`${file === undefined ? 'upgrade' : 'way back'}: ${figures}\n`);
      // A fenced network pauses if an agent takes longer to restart than its lease lasts.
      return failures.filter(({ client, kind }) => client !== 'tenant' || kind !== 'udp');
    }

    async function auditFindings(): Promise<string[]> {
      const { stdout } = await world.hosts.try('h1', 'skein address audit --json');
      return JSON.parse(stdout).findings.map(({ message }: { message: string }) => message);
    }

    async function expectSameCluster(): Promise<void> {
      await world.on('h1', 'skein diff --prune -f /root/skein.yaml');
      expect(await world.on('h1', forwardToWeb)).toBe('hello');
      expect(await world.on('h1', 'skein discovery list')).toMatch(/web-h2[^]*web-h4/);
      await soon(() => world.on('h1', 'skein doctor'));
    }

    it(
      'is upgraded without a failed request or a lost packet, and keeps its ports',
      async () => {
        const before = await world.portsOf(allHosts);
        expect((await failuresOf(allHosts)).slice(0, 20)).toEqual([]);
        expect(await world.portsOf(allHosts)).toEqual(before);
      },
      trialMs,
    );

    it('is the same cluster after the upgrade', async () => {
      await expectSameCluster();
      expect(await auditFindings()).toEqual([]);
    });

    it(
      'goes back without a failed request or a broken connection',
      async () => {
        // As the changelog says, 0.6.0 can lose a few packets while it takes over.
        const failures = await failuresOf(allHosts.toReversed(), oldPackage);
        expect(failures.filter(({ kind }) => kind !== 'udp').slice(0, 20)).toEqual([]);
      },
      trialMs,
    );

    it('is the same cluster after going back', async () => {
      await expectSameCluster();
      // 0.6.0 reports the gateway of docker_gwbridge, and the next hops that 0.7.0 has left.
      const known = /forwarding entry for (172\.18\.0\.1 |\S+ \(0a:53:)/;
      expect((await auditFindings()).filter((message) => !known.test(message))).toEqual([]);
    });
  },
);
