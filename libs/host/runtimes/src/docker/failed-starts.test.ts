// Which containers the agent starts when the cluster is back.

import { expect, it } from '@jest/globals';
import type { ContainerSummary } from './engine-api';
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
])('a container %s', (_, status, restartPolicy, error, isStarted) => {
  expect(awaitsCluster({ name: 'web', status, restartPolicy, error })).toBe(isStarted);
});

const ofService = (service: string, State: string, dependsOn = ''): ContainerSummary => ({
  Id: `id-of-${service}`,
  Names: [`/${service}`],
  State,
  HostConfig: { networkOwner: undefined },
  Labels: {
    'com.docker.compose.project': 'shop',
    'com.docker.compose.service': service,
    'com.docker.compose.depends_on': dependsOn,
  },
});
const vpn = ofService('vpn', 'running');
const all = [vpn, ofService('db', 'running'), ofService('cache', 'created')];
const byId = 'cannot join network of a non running container: id-of-vpn';
const byName = 'cannot join network namespace of a non running container: container vpn is exited';

it.each([
  ['shares its network', 'exited', 'always', byId, true],
  ['shares its network on a newer engine', 'created', 'always', byName, true],
  ['shares its network, but has no restart policy', 'created', 'no', byId, false],
  ['shares the network of another', 'exited', 'always', byName.replace('vpn', 'vpn2'), false],
  ['was stopped by a user', 'exited', 'unless-stopped', '', false],
])(
  'after a refused container has started, one that %s',
  (_, status, restartPolicy, error, isStarted) => {
    const container = ofService('web', status, 'vpn:service_started:true');
    const last = { name: 'web', status, restartPolicy, error };
    expect(awaitsContainer(container, last, vpn, all)).toBe(isStarted);
  },
);

it.each([
  ['vpn:service_started:true', 'shop', true],
  ['db:service_started:false,vpn:service_started:true', 'shop', true],
  ['cache:service_started:false,vpn:service_started:true', 'shop', false],
  ['vpn:service_healthy:false', 'shop', false],
  ['db:service_started:false', 'shop', false],
  ['', 'shop', false],
  ['vpn:service_started:true', 'blog', false],
])(
  "a container that Compose has not started, with the dependencies '%s' in %s",
  (dependsOn, project, isStarted) => {
    const created = ofService('web', 'created', dependsOn);
    const container = {
      ...created,
      Labels: { ...created.Labels, 'com.docker.compose.project': project },
    };
    const last = { name: 'web', status: 'created', restartPolicy: 'always', error: '' };
    expect(awaitsContainer(container, last, vpn, all)).toBe(isStarted);
  },
);
