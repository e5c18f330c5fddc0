// Compose projects on three engines: shared networks, changed files, and what proxies see of them.

import { afterAll, beforeAll } from '@jest/globals';
import { lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { describeWherePossible } from '../support/where-possible';
import { describeChangedProjects } from './changed-projects';
import { describeComposeProjects } from './compose-projects';
import { testDiscovery } from './discovery';
import { chosenEngine } from './tested-engine';

const { path, ...engine } = chosenEngine();
const lacking = engine.lacking ?? lackingForEngines(path, ['docker-compose']);

describeWherePossible(lacking, 'Compose projects on three hosts', () => {
  let docker: DockerStack;

  beforeAll(async () => {
    docker = await DockerStack.start(path);
  });

  afterAll(() => docker?.stop());

  describeComposeProjects(() => docker);
  describeChangedProjects(() => docker, path);
  testDiscovery(() => docker, path);
});
