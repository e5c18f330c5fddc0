// Which exited containers the agent starts when the cluster is back.

import { expect, it } from '@jest/globals';
import { awaitsCluster } from './failed-starts';

const away = "remote: unavailable: Skein's cluster does not answer";

it.each([
  ['refused during an outage', 'exited', 'unless-stopped', away, true],
  ['refused when it crashed during an outage', 'exited', 'on-failure', away, true],
  ['refused while its host was down', 'exited', 'always', 'remote: host_not_up: Host h1', true],
  ['started without an agent', 'exited', 'always', 'plugin "skein" not found', true],
  ['without a restart policy', 'exited', 'no', away, false],
  ['stopped by a user', 'exited', 'unless-stopped', '', false],
  ['whose `docker run` has failed', 'created', 'always', away, false],
  ['whose address is taken', 'exited', 'always', 'remote: address_taken: 10.1.0.2', false],
  ['whose port is taken', 'exited', 'always', 'port is already allocated', false],
])('a container %s', (_, status, restartPolicy, error, isStarted) => {
  expect(awaitsCluster({ name: 'web', status, restartPolicy, error })).toBe(isStarted);
});
