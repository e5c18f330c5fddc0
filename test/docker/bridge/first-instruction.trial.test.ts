// Starts many containers with `-p`, whose programs read their default route at once.
// Runs alone: the agent must replace each route in the time that Docker needs to start a program.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { describeWherePossible } from '../../support/where-possible';
import { chosenEngine } from '../tested-engine';

const { path, lacking } = chosenEngine();
const [starts, atOnce] = [200, 10];

describeWherePossible(lacking ?? lackingForEngines(path), 'containers with -p', () => {
  let docker: DockerStack;

  beforeAll(async () => {
    docker = await DockerStack.start(path);
    await docker.network('shop', '10.84.0.0/24', { outbound: true, confined: true, spares: 4 });
  });
  afterAll(() => docker?.stop());

  it(`find Skein's default route at once, in ${starts} starts`, async () => {
    const found: Record<string, number> = {};
    const startSome = async (): Promise<void> => {
      for (let round = 0; round < starts / atOnce; round += 1) {
        const options = ['--rm', '--network=shop', '-p=80'];
        const routes = await docker.engines.h2.run('run', ...options, imageName, 'ip', 'route');
        const defaults = routes.match(/^default via \S+/gm)?.join(', ') ?? 'none';
        found[defaults] = (found[defaults] ?? 0) + 1;
      }
    };
    await Promise.all(Array.from({ length: atOnce }, startSome));
    expect(found).toEqual({ 'default via 10.84.0.1': starts });
  });
});
