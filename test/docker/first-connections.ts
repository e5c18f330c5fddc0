// Containers in a network with `deny` whose program connects at once, and only once.

import { expect } from '@jest/globals';
import { enginePaths, imageName, type Podman } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { output } from './runtimes';
import { networkForServices } from './swarm-stack';

const server = '10.84.7.200';
const client = ['wget', '-q', '-O', '-', `http://${server}/hostname`];
const many = Array.from({ length: 200 }, (_, at) => `--label=a.${at}=${'x'.repeat(400)}`);

/** Podman runs on h2, where its API is served. */
export async function connectAtStart(docker: DockerStack, podman: Podman): Promise<void> {
  const { stack, engines } = docker;
  await networkForServices(docker, 'ruled', '10.84.7.0/24');
  const rules = ['label:tier=front', 'service=shop'].map((from) => ({ from, to: 'name=ruled-db' }));
  await stack.call('POST', '/v1/networks/ruled/policy', { rules });
  await stack.call('PATCH', '/v1/networks/ruled', { policy: 'deny' });
  const serve = [
    '--name=ruled-db',
    '--hostname=answer',
    `--ip=${server}`,
    imageName,
    'httpd',
    '-f',
    '-h',
    '/etc',
  ];
  await engines.h1.run('run', '--detach', '--network=ruled', ...serve);

  const run = (...labels: string[]) => ['run', '--rm', '--network=ruled', ...labels];
  const ofDocker = (...labels: string[]) => engines.h2.run(...run(...labels), imageName, ...client);
  const front = [...many, '--label=tier=front'];
  expect(await ofDocker(...front)).toContain('answer');
  expect(await ofDocker('--label=com.docker.compose.service=shop')).toContain('answer');
  await expect(ofDocker('--label=tier=back')).rejects.toThrow('refused');

  const { podmanSocket } = enginePaths(stack.cluster.record.dataDir, 'h2');
  const stopApi = await podman.serveApi(podmanSocket);
  await output(podman.start('ruled-podman', ['--network=ruled', ...front], client));
  expect(await output(podman.run('wait', 'ruled-podman'))).toBe('0\n');
  await output(podman.run('rm', 'ruled-podman'));
  await stopApi();

  const service = ['--name=ruled-task', '--network=ruled_swarm', '--container-label=tier=front'];
  const create = [
    'service',
    'create',
    '--detach',
    '--no-resolve-image',
    '--restart-condition=none',
  ];
  await engines.h1.run(...create, ...service, imageName, ...client);
  const state = () => engines.h1.run('service', 'ps', '--format={{.CurrentState}}', 'ruled-task');
  await eventually(async () => expect(await state()).toMatch(/^(Complete|Failed)/));
  expect(await state()).toMatch(/^Complete/);
  await engines.h1.run('service', 'rm', 'ruled-task');
  await engines.h1.run('rm', '--force', 'ruled-db');
}
