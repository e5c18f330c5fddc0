// Compares Skein with the bridges of Docker and Podman on booted hosts: h1 and h2 are a cluster of `skein init`, and h3 has not joined it.

import { secondsSince } from '../checks';
import { addSmallHost, busyboxArchive, joinCommandIn, warningsOf } from '../host-setup';
import { hostIds, Hosts } from '../hosts';
import { demandMachine, provided, system, withPackage, type RunOptions } from '../systems';
import { runNomadJob } from './nomad';
import { nameServer, places, type Runtime } from './projects';
import { otherNameServer, tryOptions } from './run-options';
import { runSequence } from './sequence';
import type { Machines } from './side';

export const changesPartNames = [
  'docker-options',
  'podman-options',
  'nomad',
  'docker',
  'podman',
] as const;

export interface ChangesOptions extends RunOptions {
  readonly seeds: readonly number[];
  readonly steps: number;
}

export interface ChangesReport {
  readonly passed: boolean;
  readonly parts: readonly {
    readonly name: string;
    readonly seconds: number;
    readonly seen: string;
    readonly problems: readonly string[];
  }[];
}

type Outcome = Pick<ChangesReport['parts'][number], 'seen' | 'problems'>;

export async function runChanges(options: ChangesOptions): Promise<ChangesReport> {
  const { home, signal, only, seeds, steps, step: say, detail } = options;
  const isChosen = (name: string): boolean => only?.includes(name) ?? true;
  await demandMachine('changes', [], signal);
  const hosts = new Hosts({
    home,
    system: await system('host', 'debian-13', options),
    hasSites: false,
    signal,
  });
  const machines: Machines = {
    on: (host, script) => hosts.on(host, script),
    restartDocker: (host) =>
      hosts.on(host, 'systemctl reset-failed docker; systemctl restart docker'),
    skein: (line) => hosts.on('h1', `skein ${line}`),
    image: 'busybox',
    folder: '/root',
  };
  const parts: ChangesReport['parts'][number][] = [];
  const run = async (name: string, work: () => Promise<Outcome>): Promise<void> => {
    say(name);
    const startedAt = performance.now();
    const outcome = await work().catch((thrown: unknown) => ({
      seen: '',
      problems: [String(thrown)],
    }));
    signal.throwIfAborted();
    parts.push({ name, seconds: secondsSince(startedAt), ...outcome });
    if (outcome.problems.length === 0) return;
    const logs = await Promise.all(places.map((host) => warningsOf(hosts, host)));
    for (const line of [...outcome.problems, ...logs.flat()]) detail(line);
  };
  return withPackage(options, async (debianPackage) => {
    say('boot three hosts, and start a cluster on two');
    await startHosts(hosts, debianPackage);
    const runtimes: Runtime[] = ['docker', 'podman'];
    for (const runtime of runtimes.filter((each) => isChosen(`${each}-options`)))
      await run(`${runtime}-options`, async () => ({
        seen: 'each option works, or Skein says why not',
        problems: await tryOptions(machines, runtime, detail),
      }));
    for (const runtime of runtimes.filter(isChosen)) {
      for (const seed of seeds)
        await run(`${runtime}, seed ${seed}`, async () => {
          const { problems, answers, ...done } = await runSequence({
            machines,
            runtime,
            seed,
            steps,
            onStep: detail,
          });
          return { problems, seen: `${done.steps.length - 1} steps, ${answers} answers` };
        });
    }
    if (isChosen('nomad'))
      await run('nomad', async () => ({
        seen: await runNomadJob(hosts, await provided('nomad', options)),
        problems: [],
      }));
    return { passed: parts.every(({ problems }) => problems.length === 0), parts };
  }).finally(() => hosts.stop());
}

async function startHosts(hosts: Hosts, debianPackage: string): Promise<void> {
  await hosts.start();
  hosts.serveOutside();
  await hosts.outside(`ip address add ${otherNameServer}/24 dev br0`);
  hosts.serveNames(nameServer);
  hosts.serveNames(otherNameServer, 'special.test=198.51.100.1');
  await Promise.all(
    hostIds.map(async (host) => {
      await addSmallHost(hosts, host, debianPackage);
      await hosts.on(host, `${busyboxArchive} | podman import -q - busybox`);
    }),
  );
  // Docker drops the traffic of Podman's bridges.
  await hosts.on('h3', 'iptables -P FORWARD ACCEPT; ip6tables -P FORWARD ACCEPT');
  await hosts.on('h2', joinCommandIn(await hosts.on('h1', 'skein init')));
}
