// The promise P12 on booted hosts: the workers go on running what they ran while the only manager is switched off.

import { SkeinError } from '@skein/contracts';
import { secondsSince } from '../checks';
import type { Step } from '../step';
import { rows, type Row } from './rows';
import { manager, Scene, sideNetwork } from './scene';
import { sparesRows } from './spares-rows';
import { addUnits, removeUnits } from './spares-scene';

function runRows(chosen: readonly Row[]): Step['run'] {
  return async (operator, { saw, failed }) => {
    const scene = new Scene(operator);
    await scene.hosts.cutPower(manager);
    let isBroken = false;
    for (const row of chosen) {
      if (row.needsPodman && !scene.hasPodman) continue;
      if (isBroken && !row.isSequel) {
        await scene.repair();
        await scene.hosts.cutPower(manager);
        isBroken = false;
      }
      const startedAt = performance.now();
      try {
        const seen = await row.run(scene);
        saw(`${row.title} (${secondsSince(startedAt)} s): ${seen}`);
      } catch (thrown) {
        // The run was canceled.
        if (thrown instanceof SkeinError || !(thrown instanceof Error)) throw thrown;
        failed(`${row.title} (${secondsSince(startedAt)} s): ${thrown.message}`);
        if (!row.isHarmless) isBroken = true;
      }
    }
    return [];
  };
}

export const withoutManagers: Step = {
  name: 'without-managers',
  title: 'switch the only manager off, and crash, replace and reboot what runs on the workers',
  // An adopted cluster has three managers from the start, and a swarm has its own manager on h1.
  isFor: ({ adopt, swarm }) => !adopt && !swarm,
  // Each row says itself whether requests may fail.
  interrupts: true,
  prepare: async (operator) => {
    await new Scene(operator).setUp();
    // As in a network of an earlier release, new containers then need a manager.
    await operator.skein(`network update ${sideNetwork} --spares 0`);
  },
  run: runRows(rows),
  tidy: (operator) => new Scene(operator).remove(),
};

export const spares: Step = {
  ...withoutManagers,
  name: 'spares',
  title: 'switch the only manager off, and deploy, scale, run jobs and reboot on the workers',
  prepare: async (operator) => {
    const scene = new Scene(operator);
    await scene.setUp();
    await addUnits(scene);
    await scene.hosts.shutDown('h2');
  },
  run: runRows(sparesRows),
  tidy: async (operator) => {
    const scene = new Scene(operator);
    await removeUnits(scene).finally(() => scene.remove());
  },
};
