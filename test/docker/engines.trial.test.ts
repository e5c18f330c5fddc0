// Real Docker engines on the hosts of a local cluster: they run containers, restart after kill -9, and leave nothing behind.
// Runs alone: it checks the whole machine for leftovers.

import { existsSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, hostIds } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { machineSnapshot, type MachineSnapshot } from '../support/machine-snapshot';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(lackingForEngines(), 'engines of a local cluster', () => {
  let before: MachineSnapshot;
  let docker: DockerStack;

  beforeAll(async () => {
    before = machineSnapshot(home);
    docker = await DockerStack.start();
  });

  afterAll(() => docker?.stop());

  it('each run separate containers', async () => {
    for (const host of hostIds) {
      const engine = docker.engines[host];
      await engine.run('run', '-d', '--init', '--name', 'same-name', imageName, 'sleep', '1000');
      expect(await engine.run('ps', '--format', '{{.Names}}')).toBe('same-name');
    }
  });

  it('keep their containers when they are killed and restarted', async () => {
    const { control } = docker.stack.cluster;
    await control.call('kill', { process: 'engine-h1' });
    expect((await docker.engines.h1.try('ps')).code).not.toBe(0);
    expect((await docker.engines.h2.try('ps')).code).toBe(0);
    await control.call('start', { process: 'engine-h1' });
    expect(await docker.engines.h1.run('ps', '-a', '--format', '{{.Names}}')).toBe('same-name');
  });

  it('leave nothing behind, even of a paused container', async () => {
    await docker.engines.h2.run('pause', 'same-name');
    const groups = await docker.controlGroups();
    expect(groups).not.toEqual([]);
    await docker.stop();
    await eventually(
      async () => expect(groups.filter((group) => existsSync(group))).toEqual([]),
      10_000,
    );
    expect(machineSnapshot(home)).toEqual(before);
  });

  it('leave nothing behind when the supervisor of the cluster is killed', async () => {
    docker = await DockerStack.start();
    await docker.engines.h2.run('run', '-d', imageName, 'sleep', '1000');
    const groups = await docker.controlGroups();
    process.kill(docker.stack.cluster.record.supervisor.pid, 'SIGKILL');
    await eventually(
      async () => expect(groups.filter((group) => existsSync(group))).toEqual([]),
      10_000,
    );
    await docker.stop();
    expect(machineSnapshot(home)).toEqual(before);
  });

  it('are stopped with a paused container after the supervisor was killed', async () => {
    docker = await DockerStack.start();
    await docker.engines.h2.run('run', '-d', '--name', 'paused', imageName, 'sleep', '1000');
    await docker.engines.h2.run('pause', 'paused');
    const groups = await docker.controlGroups();
    process.kill(docker.stack.cluster.record.supervisor.pid, 'SIGKILL');
    await docker.stop();
    await eventually(
      async () => expect(groups.filter((group) => existsSync(group))).toEqual([]),
      10_000,
    );
    expect(machineSnapshot(home)).toEqual(before);
  });
});
