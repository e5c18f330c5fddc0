// The promise P14 on booted hosts: only its runtime or an operator's command takes a running
// container's network away.

import { SkeinError } from '@skein/contracts';
import { secondsSince } from '../checks';
import { busyboxArchive, warningsOf } from '../host-setup';
import { hostIds } from '../hosts';
import type { Step } from '../step';
import { Scene } from '../without-managers/scene';
import { rows, type Row } from './rows';
import { removeServers } from './servers';

export const keepsNetwork: Step = {
  name: 'keeps-network',
  title: 'keep the networks of running containers through outages, rollbacks and copies',
  rowNames: rows.map(({ name }) => name),
  // An adopted cluster has three managers from the start, and a swarm has its own manager on h1.
  isFor: ({ adopt, swarm }) => !adopt && !swarm,
  // Each row says itself whether requests may fail.
  interrupts: true,
  prepare: async (operator) => {
    await new Scene(operator).setUp();
    await operator.hosts.on('h2', `${busyboxArchive} | docker import - busybox`);
  },
  run: async (operator, { saw, failed, isChosen }) => {
    const scene = new Scene(operator);
    for (const row of rows.filter(({ name }) => isChosen(name))) {
      const startedAt = performance.now();
      const title = (): string => `${row.name}: ${row.title} (${secondsSince(startedAt)} s)`;
      const passes = async (part: string, work: () => Promise<unknown>): Promise<boolean> => {
        try {
          await work();
          return true;
        } catch (thrown) {
          // The run was canceled.
          if (thrown instanceof SkeinError || !(thrown instanceof Error)) throw thrown;
          const lines = [`${title()}${part}: ${thrown.message}`, ...(await cluesOf(scene))];
          failed(lines.join('\n      '));
          return false;
        }
      };
      const hasRun = await passes('', () => row.run(scene));
      const isTidy = await passes(', while tidying', () => tidy(scene, row));
      if (hasRun && isTidy && (await passes(', afterwards', () => untilWhole(scene)))) saw(title());
      else await passes(', while repairing', () => repair(scene));
    }
    return [];
  },
  tidy: (operator) => new Scene(operator).remove(),
};

async function tidy(scene: Scene, row: Row): Promise<void> {
  await scene.hosts.bootAgain(...hostIds);
  await scene.hosts.on('h2', 'systemctl start skein-agent docker');
  await removeServers(scene);
  await row.tidy?.(scene);
}

async function untilWhole(scene: Scene): Promise<void> {
  await scene.operator.untilHealthy();
  await scene.untilAllServe();
  await scene.operator.skein('address audit');
}

/** A reboot gives each container new interfaces, whatever the failed row has left. */
async function repair(scene: Scene): Promise<void> {
  await scene.hosts.shutDown('h2');
  await scene.repair();
}

/** Returns Docker's errors for the containers of h2 that are down, and the host's last warnings. */
async function cluesOf({ hosts }: Scene): Promise<string[]> {
  const { stdout } = await hosts.try(
    'h2',
    "docker ps -aq --filter status=exited | xargs -r docker inspect -f '{{.Name}}: {{.State.Error}}'",
  );
  return [...stdout.split('\n').filter((line) => line !== ''), ...(await warningsOf(hosts, 'h2'))];
}
