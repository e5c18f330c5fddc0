// P13 on real engines and kernels: crosses every protection that a host enforces with every event on a host. A new one is a row in
// protections.ts or in events.ts.

import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingCurrentCompose } from '../../docker/compose-projects';
import { nameServer, startOutsideServer } from '../../docker/lookup/lookup-programs';
import { hostAddresses } from '../../docker/swarm-stack';
import { chosenEngine } from '../../docker/tested-engine';
import { describeWherePossible } from '../../support/where-possible';
import { events, stateFiles } from './events';
import { Project } from './project';
import { protections } from './protections';

const { path, ...engine } = chosenEngine();
const lacking =
  engine.lacking ?? lackingCurrentCompose ?? lackingForEngines(path, ['wireguard-go']);

describeWherePossible(lacking, 'the protections on a host', () => {
  let project: Project;

  async function expectAllClosed(): Promise<void> {
    const looks = Object.entries(protections).map(async ([name, protection]) =>
      (await protection.isOpen(project)) ? [name] : [],
    );
    expect({ open: (await Promise.all(looks)).flat() }).toEqual({ open: [] });
  }

  beforeAll(async () => {
    // With quick failure detection, a host whose agent is killed this often would be kept down for flapping.
    project = new Project(await DockerStack.start(path, { gossipPreset: 'wan' }));
    const sites = { 'allowed.test': nameServer, 'former.test': hostAddresses.h1 };
    await startOutsideServer(project.docker, project.docker.stack.dataDir, sites);
    await Promise.all([project.compose('h1', 'up'), project.compose('h2', 'up')]);
    await project.untilServing();
  });

  afterAll(() => project?.docker.stop());

  it.each(Object.entries(protections))(
    '%s is seen open, and then closed',
    async (_name, protection) => {
      await protection.open?.(project);
      await eventually(async () => expect(await protection.isOpen(project)).toBe(true));
      await protection.close(project);
      await eventually(async () => expect(await protection.isOpen(project)).toBe(false));
    },
  );

  it('the table has every file of the agent', () => {
    const files = readdirSync(project.folder, { withFileTypes: true }).filter((each) =>
      each.isFile(),
    );
    expect(files.map(({ name }) => name).filter((name) => !stateFiles.includes(name))).toEqual([]);
  });

  it.each(Object.entries(events))('all hold through %s', async (_title, event) => {
    await event(project, expectAllClosed);
    await project.untilServing();
    await expectAllClosed();
  });
});
