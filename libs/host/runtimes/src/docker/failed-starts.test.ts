// Which containers are down only because the cluster was away.

import { expect, it } from '@jest/globals';
import { awaitsCluster, awaitsContainer } from './failed-starts';

const away = "remote: unavailable: Skein's cluster does not answer";

it.each([
  ['refused during an outage', 'exited', 'unless-stopped', away, true],
  ['refused when it crashed during an outage', 'exited', 'on-failure', away, true],
  ['refused while its host was down', 'exited', 'always', 'remote: host_not_up: Host h1', true],
  ['refused by a drain', 'exited', 'always', 'remote: host_draining: Host h1', true],
  ['started without an agent', 'exited', 'always', 'plugin "skein" not found', true],
  ['without a restart policy', 'exited', 'no', away, false],
  ['stopped by a user', 'exited', 'unless-stopped', '', false],
  ['whose first start was refused', 'created', 'always', away, true],
  ['that was only created', 'created', 'always', '', false],
  ['whose address is taken', 'exited', 'always', 'remote: address_taken: 10.1.0.2', false],
  ['whose port is taken', 'exited', 'always', 'port is already allocated', false],
])('a container %s', (_, status, restartPolicy, error, awaits) => {
  expect(awaitsCluster({ name: 'web', status, restartPolicy, error })).toBe(awaits);
});

const vpn = { id: 'id-of-vpn', name: 'vpn' };
const byId = 'cannot join network of a non running container: id-of-vpn';
const byName = 'cannot join network namespace of a non running container: container vpn is exited';

it.each([
  ['shares its network', 'exited', 'always', byId, true],
  ['shares its network on a newer engine', 'exited', 'always', byName, true],
  ['shares its network, but has never run', 'created', 'always', byName, false],
  ['shares its network, but has no restart policy', 'exited', 'no', byId, false],
  ['shares the network of another', 'exited', 'always', byName.replace('vpn', 'vpn2'), false],
  ['was stopped by a user', 'exited', 'unless-stopped', '', false],
])(
  'after a refused container has started, one that %s',
  (_, status, restartPolicy, error, isStarted) => {
    const last = { name: 'web', status, restartPolicy, error };
    expect(awaitsContainer(last, vpn)).toBe(isStarted);
  },
);
