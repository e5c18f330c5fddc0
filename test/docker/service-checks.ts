// Health checks that the labels of Docker's and Podman's containers ask for, and that their hosts run.

import { expect } from '@jest/globals';
import { enginePaths, imageName, type Podman } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { output } from './runtimes';

const server = ['httpd', '-f', '-p', '80', '-h', '/tmp'];
const options = [
  '--network',
  'checked',
  '--network-alias',
  'api',
  '--label',
  'skein.service.check=http:80/ok,interval=200ms',
];

/** Podman runs on h2. */
export async function checkBackends(docker: DockerStack, podman: Podman): Promise<void> {
  const { stack, engines } = docker;
  await docker.network('checked', '10.84.8.0/24', { services: 'vip' });
  const ofPodman = [...options, '--tmpfs', '/tmp', '--label', 'skein.service.afinity=client'];
  await Promise.all([
    engines.h1.run('run', '-d', '--name', 'api-docker', ...options, imageName, ...server),
    output(podman.start('api-podman', ofPodman, server)),
  ]);
  const { podmanSocket } = enginePaths(stack.cluster.record.dataDir, 'h2');
  const stopApi = await podman.serveApi(podmanSocket);
  const expectEndpoint = (name: string, fields: Record<string, unknown>) =>
    eventually(async () => {
      const { body } = await stack.call('GET', `/v1/networks/checked/endpoints/${name}`);
      expect(body).toMatchObject(fields);
    });
  const failing = { checks: { api: 'failing' }, checkFaults: { api: 'HTTP status 404' } };
  await engines.h1.run('exec', 'api-docker', 'touch', '/tmp/ok');
  await output(podman.run('exec', 'api-podman', 'touch', '/tmp/ok'));
  await expectEndpoint('api-docker', { checks: { api: 'passing' } });
  await expectEndpoint('api-podman', {
    checks: { api: 'passing' },
    labels: { 'skein.service.afinity': 'client' },
  });
  await output(podman.run('exec', 'api-podman', 'rm', '/tmp/ok'));
  await expectEndpoint('api-podman', failing);
  await engines.h1.run('rm', '-f', 'api-docker');
  await output(podman.run('rm', '--force', '--time', '0', 'api-podman'));
  await stopApi();
}
