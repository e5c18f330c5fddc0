// One table of cases for Docker, Podman and rootless Podman. The three run each case at the same
// time, on their own hosts. A case uses names of its own, because a name outlives its container.
// Select with `-t`, as in `-t 'on rootless Podman'` or `-t 'is paused on Docker'`.
// Runs alone: four hosts take both cores.

import { describe, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { lacking } from '../booted-hosts';
import { addressCases } from './addresses';
import { backendCases } from './backends';
import { Cluster } from './cluster';
import { drainCases } from './drains';
import { nameCases } from './names';
import { networkCases } from './networks';
import { projectCases } from './projects';
import { runtimes } from './runtimes';
import { Scene } from './scene';

const cases = [
  ...nameCases,
  ...projectCases,
  ...backendCases,
  ...addressCases,
  ...drainCases,
  ...networkCases,
];

describeWherePossible(lacking, 'every runtime:', () => {
  const cluster = new Cluster();

  describe.each(cases.map((row) => [row.title, row] as const))('%s', (_title, { notFor, run }) => {
    for (const runtime of runtimes.filter(({ id }) => notFor?.[id] === undefined))
      it.concurrent(`on ${runtime.title}`, async () => {
        const scene = new Scene(cluster, runtime);
        try {
          await run(scene);
        } finally {
          await scene.tidy();
        }
      });
  });
});
