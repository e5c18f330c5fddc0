import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { describeWherePossible } from '../support/where-possible';
import { endpointDifferences, hundredRuns, unreachable } from './hundred-runs';
import { chosenEngine } from './tested-engine';

const { path, lacking } = chosenEngine();

describeWherePossible(lacking ?? lackingForEngines(path), 'a hundred runs of Docker', () => {
  let docker: DockerStack;

  beforeAll(async () => {
    docker = await DockerStack.start(path);
    await docker.network('web', '10.80.0.0/24');
    await docker.run('h1', 'one', '--network', 'web');
  });
  afterAll(() => docker?.stop());

  it('leave no leaked or duplicate address while an engine and an agent are killed', async () => {
    const { control } = docker.stack.cluster;
    const again = (process: string) => async () => {
      await control.call('kill', { process });
      await control.call('start', { process });
    };
    const disturb = new Map([
      [25, again('engine-h2')],
      [60, again('agent-h1')],
    ]);
    const { succeeded, failed } = await hundredRuns(docker, 'web', disturb);
    expect(succeeded).toBeGreaterThan(50);
    expect(await endpointDifferences(docker, 'web', failed)).toEqual([]);
    expect(await unreachable(docker, 'web', { host: 'h1', name: 'one' })).toEqual([]);
  });
});
