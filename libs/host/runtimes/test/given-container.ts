// For tests of what is decided from a container: one that runs, with a few facts changed.

import { identityOf, type Container, type SkeinAttachment } from '../src/containers/container';

export const attachment: SkeinAttachment = {
  network: 'web',
  networkId: 'n1',
  aliases: [],
  endpoint: { id: 'e1', networkId: 'n1', mac: '02:00:00:00:00:01', defaultName: 'ep-1' },
};

export function givenContainer(facts: Partial<Container> = {}): Container {
  const { name = 'web', labels = {} } = facts;
  return {
    runtime: 'docker',
    id: `id-of-${name}`,
    ...identityOf(name, labels),
    state: 'running',
    attachments: [attachment],
    namespaceOwner: undefined,
    image: 'app',
    createdAtMs: 1,
    startedAtMs: 2,
    health: undefined,
    hasRestartPolicy: true,
    failedStart: undefined,
    pid: 0,
    netns: undefined,
    hostname: undefined,
    env: [],
    mounts: [],
    ports: [],
    exposedPorts: [],
    nameServers: [],
    dependencies: [],
    ...facts,
  };
}
