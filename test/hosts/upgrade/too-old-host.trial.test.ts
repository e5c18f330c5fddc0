// A cluster is upgraded twice, and one worker is forgotten both times.
// Runs alone: it counts lost packets.

import { beforeAll, expect, it } from '@jest/globals';
import { addressOf, addSmallHost, earlierRelease, joinCommandIn } from '@skein/application';
import { lastRelease, refusedRelease } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible, stopAtFirstFailure } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { internet, probeDuring, serveIn, startPlace, type Client } from './probes';

stopAtFirstFailure();

const step = `upgrade it to ${lastRelease} first`;
/** Longer than the managers wait before they count a silent host as down. */
const watchSeconds = 30;

describeWherePossible(lacking, `a host of ${refusedRelease} in an upgraded cluster`, () => {
  const world = new BootedHosts();
  const clients: Client[] = [];
  let lastPackage = '';

  /** Returns all that the command prints, whatever its exit code. */
  const printed = (host: 'h1' | 'h2', command: string): Promise<string> =>
    world.on(host, `${command} 2>&1 || true`);
  const containersOnOldHost = (): Promise<string> =>
    world.on('h2', "docker inspect -f '{{.State.Running}} {{.State.StartedAt}}' $(docker ps -aq)");

  beforeAll(async () => {
    const { hosts } = world;
    const oldPackage = await earlierRelease('package', refusedRelease, { home, signal });
    lastPackage = await earlierRelease('package', lastRelease, { home, signal });
    await Promise.all((['h1', 'h2'] as const).map((id) => addSmallHost(hosts, id, oldPackage)));
    await world.on('h2', joinCommandIn(await world.on('h1', 'skein init')));
    await world.on('h1', 'skein network create shop');
    const publishing = '--network shop --label skein.publish=8000:80,8000:80/udp';
    const old = await startPlace(hosts, 'h2', 'old', publishing);
    const upgraded = await startPlace(hosts, 'h1', 'upgraded', '--network shop');
    for (const place of [old, upgraded]) await serveIn(hosts, place);
    clients.push(
      { place: upgraded, targets: ['old:80'] },
      { place: old, targets: ['upgraded:80'] },
      { place: internet, targets: [`${addressOf('h1')}:8000`, `${addressOf('h2')}:8000`] },
    );
    await world.install('h1', lastPackage);
    await soon(() => world.on('h1', 'skein cluster test'));
  }, prepareMs);

  it('is refused with the step to take, and its containers keep serving', async () => {
    const before = await containersOnOldHost();
    const { sent, failures } = await probeDuring(world.hosts, clients, async () => {
      await world.install('h1');
      await soon(async () => {
        const log = await world.on('h2', 'journalctl -q -o cat -u skein-agent');
        expect(log).toMatch(
          new RegExp(`version_unsupported.*${step}|${step}.*version_unsupported`),
        );
      });
      await world.on('h1', `sleep ${watchSeconds}`);
    });
    process.stderr.write(`refusal: ${JSON.stringify({ sent, failed: failures.length })}\n`);
    expect(failures.slice(0, 20)).toEqual([]);
    expect(await containersOnOldHost()).toBe(before);
  });

  it.each([
    ['h1', 'skein doctor'],
    ['h2', 'skein status'],
  ] as const)('is named with that step on %s by `%s`', async (host, command) => {
    const text = await soon(async () => {
      const report = await printed(host, command);
      expect(report.replace(/\s+/g, ' ').toLowerCase()).toContain(step);
      return report;
    });
    process.stderr.write(`${host}: ${command}\n${text}\n`);
  });

  it('is accepted again after that step', async () => {
    await world.install('h2', lastPackage);
    const ask = `docker run --rm --network shop busybox sh -c 'echo hello | nc upgraded 80'`;
    await soon(async () => expect(await world.on('h2', ask)).toBe('hello'));
    await soon(async () => expect(await printed('h1', 'skein doctor')).not.toContain(step));
  });
});
