// The order in which Jest starts test files: the longest first, so that all workers finish at about the same time.

import { createRequire } from 'node:module';

const { default: Sequencer } = createRequire(import.meta.url)('@jest/test-sequencer');

/** The longest files and batches, in order. All others follow in Jest's own order. */
const longest = [
  ...['runtimes', 'swarm', 'names', 'stack-bench'].map((name) => `/${name}.trial.test.ts`),
  ...[
    ...['libs-host', 'lab-simulation', 'libs-registry', 'test-repository', 'apps-cli'],
    ...['test-kernel', 'test-docker', 'test-deploy', 'test-firewalls', 'shared-cluster'],
    ...['test-stack', 'test-authority', 'test-gateway', 'test-leases', 'test-consensus'],
  ].map((name) => `/${name}.batch.mjs`),
];

const placeOf = ({ path }) => {
  const place = longest.findIndex((name) => path.endsWith(name));
  return place === -1 ? longest.length : place;
};

export default class LongestFirst extends Sequencer {
  async sort(tests) {
    const inOrder = await super.sort(tests);
    return inOrder.toSorted((a, b) => placeOf(a) - placeOf(b));
  }
}
