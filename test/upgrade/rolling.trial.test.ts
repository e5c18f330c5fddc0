// Upgrades a local cluster of the last release one process at a time, while containers and clients
// are active. test/hosts/upgrade does the same on booted hosts, with every feature.
// Runs alone: it counts lost pings.

import { describe, it } from '@jest/globals';
import { lastRelease } from '@skein/application';
import { clusterOf, thisBuild } from './rolling-cluster';

describe(`a cluster of ${lastRelease}`, () => {
  const rolling = clusterOf(lastRelease);

  it('is upgraded without losing a ping or an endpoint', () => rolling().upgradeUnharmed());
});

// A manager's agent is upgraded with its manager, while another one may have the active registry.
describe(`a cluster of ${lastRelease} whose first agent is upgraded before the registry`, () => {
  const rolling = clusterOf(lastRelease);

  it('attaches endpoints there, and is upgraded without losing a ping or an endpoint', async () => {
    await rolling().unharmed('first agent', () => rolling().runbook.agents(thisBuild, ['h1']));
    await rolling().traffic.attach('h1', 'under-old', 'under-old');
    await rolling().upgradeUnharmed();
  });
});
