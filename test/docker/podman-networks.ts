// Podman gets the cluster's networks without a command, once `skein init` or `skein join` has told the agent where it keeps them.

import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { podmanSetupName } from '@skein/contracts';
import type { Podman } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { output } from './runtimes';

/** Podman runs on h2, and has `web` from `skein cni install`. */
export async function getNetworks(docker: DockerStack, podman: Podman): Promise<void> {
  const { record, token } = docker.stack.cluster;
  const setup = join(identityDir(record.dataDir, 'h2'), podmanSetupName);
  const listed = async (): Promise<string[]> =>
    (await output(podman.run('network', 'ls', '--quiet'))).split('\n');
  writeFileSync(setup, JSON.stringify({ backend: 'cni', folder: podman.networkFolder }));
  try {
    const env = { ...process.env, SKEIN_URL: record.url, SKEIN_TOKEN: token };
    await promisify(execFile)(join(home, 'skein'), ['network', 'create', 'given'], { env });
    expect(await listed()).toContain('given');
    await output(podman.start('given-podman', ['--network', 'given']));
    expect(await docker.endpoints('given')).toMatchObject([{ name: 'given-podman' }]);
    await output(podman.run('rm', '--force', '--time', '0', 'given-podman'));
    await eventually(async () =>
      expect((await docker.stack.call('DELETE', '/v1/networks/given')).status).toBe(200),
    );
    await eventually(async () => expect(await listed()).not.toContain('given'));
    expect(await listed()).toContain('web');
  } finally {
    rmSync(setup);
  }
}
