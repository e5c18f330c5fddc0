// The socket for proxies, asked by Docker's own client and compared with the answers of the engines.

import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from '@jest/globals';
import type { DiscoveryReport } from '@skein/contracts';
import { DockerClient } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { ComposeProject, composePrograms, documented, faultsOf } from './compose-projects';

/** What proxies read of a container. */
const fields = `{{.Id}} {{.Name}} {{.State.Status}} {{.Config.Image}} {{json .Config.Labels}} {{json .Config.ExposedPorts}}
  {{range $name, $n := .NetworkSettings.Networks}}{{$name}} {{$n.IPAddress}}/{{$n.IPPrefixLen}} {{$n.MacAddress}}{{end}}`;

export function testDiscovery(stack: () => DockerStack, path: string): void {
  it('a proxy sees the containers of other hosts as their engines show them, also while its agent is dead', async () => {
    const docker = stack();
    const { control, record } = docker.stack.cluster;
    const socket = join(identityDir(record.dataDir, 'h1'), 'discovery/docker.sock');
    const proxy = new DockerClient(socket, path);
    const listed = async (...args: string[]): Promise<string[]> =>
      (await proxy.run('ps', '-aq', '--no-trunc', ...args)).split('\n').filter(Boolean).sort();
    const update = (change: object) =>
      docker.stack.call('PATCH', '/v1/networks/site-default', change);
    const network = { ...documented, driver_opts: { discovery: 'true' } };
    const project = new ComposeProject(
      docker,
      composePrograms.own,
      'site',
      { default: network },
      {
        labels: {
          'traefik.http.middlewares.auth.basicauth.users': 'x'.repeat(5_000),
          ['k'.repeat(200)]: '',
        },
        environment: { VIRTUAL_HOST: 'site.test', PASSWORD: 'secret' },
        expose: ['80', '53/udp'],
      },
    );
    expect(faultsOf(await Promise.all([project.up('h1'), project.up('h2')]))).toEqual([]);
    const idOn = async (host: 'h1' | 'h2') => (await project.run(host, 'ps', '-q')).stdout.trim();
    const [own, other] = await Promise.all([idOn('h1'), idOn('h2')]);
    const both = [own, other].sort();
    await eventually(async () => expect(await listed()).toEqual(both));
    const inspect = ['container', 'inspect', '-f', fields, other];
    expect(await proxy.run(...inspect)).toBe(await docker.engines.h2.run(...inspect));
    expect(
      await listed('-f', 'label=com.docker.compose.service=on-h2', '-f', 'network=site_default'),
    ).toEqual([other]);
    const ofNetwork = new DockerClient(join(socket, '../networks/site-default/docker.sock'), path);
    expect(await ofNetwork.run(...inspect)).toBe(await proxy.run(...inspect));
    expect((await proxy.try('rm', '-f', other)).stderr).toContain('does not answer DELETE');

    const variables = () => proxy.run('container', 'inspect', '-f', '{{.Config.Env}}', other);
    expect(await variables()).toBe('[]');
    await docker.stack.skein('network update site-default --discovery-env VIRTUAL_HOST');
    await eventually(async () => expect(await variables()).toBe('[VIRTUAL_HOST=site.test]'), 5_000);
    expect(JSON.stringify(await docker.endpoints('site-default'))).not.toContain('site.test');
    await update({ discovery: false });
    await eventually(async () => expect(await listed()).toEqual([]));
    await update({ discovery: true });
    await eventually(async () => expect(await listed()).toEqual(both));

    const { ino } = statSync(socket);
    await control.call('kill', { process: 'agent-h1' });
    const command = ['discovery', 'list', '--json', '--socket', socket];
    const { stdout } = await promisify(execFile)(join(home, 'skein'), command);
    const { hasAgent, containers } = JSON.parse(stdout) as DiscoveryReport;
    expect([
      hasAgent,
      ...containers.map(({ host, reason = 'listed' }) => `${host} ${reason}`),
    ]).toEqual([false, 'h1 listed', 'h2 listed']);
    await control.call('start', { process: 'agent-h1' });
    for (let isReplaced = false; !isReplaced;) {
      isReplaced = statSync(socket).ino !== ino;
      expect(await listed()).toEqual(both);
    }
    await eventually(async () =>
      expect((await ofNetwork.run('ps', '-q')).split('\n')).toHaveLength(2),
    );
    await project.run('h2', 'down');
    await eventually(async () => expect(await listed()).toEqual([own]));
    await project.run('h1', 'down');
    // It stays, since it has been changed by a command.
    await eventually(async () =>
      expect((await docker.stack.call('DELETE', '/v1/networks/site-default')).status).toBe(200),
    );
  });
}
