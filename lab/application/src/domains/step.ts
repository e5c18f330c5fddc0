// The outbound traffic of containers under `deny`, as docs/guides/outbound.md describes it.

import { SkeinError } from '@skein/contracts';
import { secondsSince } from '../checks';
import type { Step } from '../step';
import { learn, rows } from './rows';
import { Scene } from './scene';
import { verdicts } from './verdicts';

const allRows = { ...rows, verdicts };

export const domains: Step = {
  name: 'domains',
  title: 'allow outbound traffic by domain name, with and without -p',
  rowNames: Object.keys(allRows),
  // One row stops the only manager.
  isFor: ({ adopt }) => !adopt,
  run: async (operator, { saw, failed, isChosen }) => {
    const scene = new Scene(operator);
    await scene.setUp();
    const chosen = Object.entries(allRows).filter(([name]) => isChosen(name));
    for (const [name, row] of [['learn', learn] as const, ...chosen]) {
      const startedAt = performance.now();
      try {
        const seen = await row(scene);
        saw(`${name} (${secondsSince(startedAt)} s): ${seen}`);
      } catch (thrown) {
        // The run was canceled.
        if (thrown instanceof SkeinError || !(thrown instanceof Error)) throw thrown;
        failed(`${name}: ${thrown.message}`);
        if (row === learn) break;
      }
    }
    await scene.remove();
    return [];
  },
};
