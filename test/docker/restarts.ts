// Containers that restart keep their addresses, and no other container gets them meanwhile.

import { expect } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import type { Runtime } from './runtimes';

/** Undefined until the agent has reported the container. */
async function addressOf(docker: DockerStack, name: string): Promise<string | undefined> {
  return (await docker.endpoints('web')).find((each) => each.name === name)?.addresses.join();
}

async function reported(docker: DockerStack, name: string): Promise<string | undefined> {
  await eventually(async () => expect(await addressOf(docker, name)).toBeDefined());
  return addressOf(docker, name);
}

/** `name` runs in the network `web`. */
export async function keepAddressWhileStopped(
  docker: DockerStack,
  runtime: Runtime,
  name: string,
): Promise<void> {
  const before = await reported(docker, name);
  await runtime.stop?.(name);
  await eventually(async () => expect(await addressOf(docker, name)).toBeUndefined());
  await runtime.resume?.(name);
  expect(await reported(docker, name)).toBe(before);
}

export async function keepAddressesOfDocker(docker: DockerStack): Promise<void> {
  const { h2 } = docker.engines;
  const untilFile = ['sh', '-c', 'until rm /tmp/end; do usleep 50000; done'];
  await h2.run(
    'run',
    '-d',
    '--name',
    'policy',
    '--network',
    'web',
    '--restart',
    'always',
    imageName,
    ...untilFile,
  );
  await docker.run('h2', 'plain', '--network', 'web');
  const addresses = async () => [await reported(docker, 'policy'), await reported(docker, 'plain')];
  const before = await addresses();
  await h2.run('restart', '-t', '0', 'plain');
  expect(await addresses()).toEqual(before);

  await h2.run('stop', '-t', '0', 'plain');
  await docker.run('h2', 'newcomer', '--network', 'web');
  expect(before).not.toContain(await reported(docker, 'newcomer'));
  // It may end before the command has.
  await h2.try('exec', 'policy', 'touch', '/tmp/end');
  await eventually(async () => {
    expect(await h2.run('inspect', '-f', '{{.RestartCount}} {{.State.Status}}', 'policy')).toBe(
      '1 running',
    );
  });
  await h2.run('start', 'plain');
  expect(await addresses()).toEqual(before);

  await h2.run('stop', '-t', '0', 'plain');
  const [address = ''] = before[1]?.split('/') ?? [];
  await docker.run('h2', 'taker', '--network', 'web', '--ip', address);
  await h2.run('start', 'plain');
  expect(before).not.toContain(await reported(docker, 'plain'));
  await h2.run('rm', '-f', 'policy', 'plain', 'newcomer', 'taker');
}
