// The order in which Jest starts test files: the longest first, so that all workers finish at about the same time.

import { createRequire } from 'node:module';

const { default: Sequencer } = createRequire(import.meta.url)('@jest/test-sequencer');

/** Files in test/, the longest first. All others follow in Jest's own order. */
const longest = [
  'docker/runtimes',
  'docker/swarm',
  'docker/docker',
  'docker/names',
  'docker/docker-28',
  'bench/stack-bench',
  'bench/docker-bench',
  'kernel/drift',
  'consensus/growth',
  'docs/journeys',
  'kernel/agent',
  'dashboard/dashboard',
  'docker/survival',
  'stack/recovery',
  'stack/operators',
  'kernel/closed',
  'docs/documents',
  'gateway/operator-commands',
].map((name) => `/test/${name}.test.ts`);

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
