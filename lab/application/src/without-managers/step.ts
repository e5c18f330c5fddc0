// The promise P12 on booted hosts: the workers go on running what they ran while the only manager is switched off.

import { SkeinError } from '@skein/contracts';
import { secondsSince } from '../checks';
import type { Step } from '../step';
import { rows } from './rows';
import { manager, Scene } from './scene';

export const withoutManagers: Step = {
  name: 'without-managers',
  title: 'switch the only manager off, and crash, replace and reboot what runs on the workers',
  // An adopted cluster has three managers from the start, and a swarm has its own manager on h1.
  isFor: ({ adopt, swarm }) => !adopt && !swarm,
  // Each row says itself whether requests may fail.
  interrupts: true,
  prepare: (operator) => new Scene(operator).setUp(),
  run: async (operator, { saw, failed }) => {
    const scene = new Scene(operator);
    await scene.hosts.cutPower(manager);
    let isBroken = false;
    for (const row of rows) {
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
  },
  tidy: (operator) => new Scene(operator).remove(),
};
