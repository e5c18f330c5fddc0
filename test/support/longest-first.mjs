// The order in which Jest starts test files: the longest first, so that all workers finish at about the same time.

import { createRequire } from 'node:module';

const { default: Sequencer } = createRequire(import.meta.url)('@jest/test-sequencer');

/** The longest files, in order. All others follow in Jest's own order. */
const longest = [
  'uses/src/every-order',
  'outages/sequences',
  'docker/runtimes.trial',
  'docker/swarm.trial',
  'docker/names.trial',
  'bench/stack-bench.trial',
  'firewalls/who-reaches-what',
  'docker/docker',
  'deploy/debian-package',
  'docker/without-managers',
  'stack/recovery',
  'leases/leases',
  'kernel/drift/drift',
  'kernel/isolation/closed',
  'compatibility/compatibility',
  'stack/vpn',
].map((name) => `/${name}.test.ts`);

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
