// Names across hosts after a container has left its first network, and their check by doctor. Then the table of cases for all runtimes.
// bridge/comparison.ts has the forms of names.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForCni, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, type HostId } from '@skein/harness';
import { agentNetnsPrefix } from '@skein/local-cluster';
import { resolverSocket } from '@skein/names';
import { eventually, lastingProblems } from '@skein/waiting';
import { checkNames } from '../../apps/cli/src/doctor/name-checks';
import { describeWherePossible } from '../support/where-possible';
import { lackingCompilers } from './lookup/lookup-programs';
import { testNamesTable } from './names-table';
import { chosenEngine } from './tested-engine';

const engine = chosenEngine();
const lacking = engine.lacking ?? lackingForEngines(engine.path);

describeWherePossible(lacking, 'names of containers', () => {
  let docker: DockerStack;

  beforeAll(async () => {
    docker = await DockerStack.start(engine.path);
    await docker.network('first', '10.86.0.0/24');
    await docker.network('second', '10.87.0.0/24');
    await docker.run('h1', 'asker', '--network', 'first');
  });

  afterAll(() => docker?.stop());

  /** Answers of the resolver for each name that does not lead to the address. */
  const notFound = (host: HostId, container: string, names: readonly string[], address: string) =>
    lastingProblems(async () => {
      const problems: string[] = [];
      for (const name of names) {
        const { stdout } = await docker.engines[host].try('exec', container, 'nslookup', name);
        if (!stdout.includes(`Address: ${address}\n`)) problems.push(`${name}: ${stdout}`);
      }
      return problems;
    });

  it('are found by a container that has left its first network', async () => {
    await docker.run('h2', 'there', '--network', 'second');
    const address = await docker.addressOf('h2', 'there', 'second');
    await docker.run('h1', 'mover', '--network', 'first');
    await docker.engines.h1.run('network', 'connect', 'second', 'mover');
    expect(await notFound('h1', 'mover', ['there'], address)).toEqual([]);
    await docker.engines.h1.run('network', 'disconnect', 'first', 'mover');
    expect(await notFound('h1', 'mover', ['there', 'there.second'], address)).toEqual([]);
  });

  it('are found by a network namespace that has left its first network', async () => {
    const { control } = docker.stack.cluster;
    const address = await docker.addressOf('h2', 'there', 'second');
    const { netns } = await control.call('addContainer', { name: 'plain' });
    await control.call('setNameserver', { container: 'plain', address: '169.254.83.107' });
    for (const network of ['first', 'second']) {
      const body = { host: 'h1', name: 'plain', sandbox: { netns } };
      const made = await docker.stack.call('POST', `/v1/networks/${network}/endpoints`, body);
      expect(made.status).toBe(201);
    }
    await docker.stack.call('DELETE', '/v1/networks/first/endpoints/Plain');
    const problems = await lastingProblems(async () => {
      const argv = ['getent', 'hosts', 'there'];
      const { stdout, stderr } = await control.call('run', { container: 'plain', argv });
      return stdout.startsWith(address) ? [] : [`${stdout}${stderr}`];
    });
    expect(problems).toEqual([]);
  });

  it('are checked by doctor, which names a container that Skein cannot answer', async () => {
    const { h1 } = docker.engines;
    const { supervisor } = docker.stack.cluster.record;
    const socket = `/proc/${supervisor.pid}/root${resolverSocket(undefined, agentNetnsPrefix('h1'))}`;
    expect(await checkNames(socket, h1.socket)).toMatchObject([{ state: 'ok' }]);
    await h1.run('run', '-d', '--name', 'deaf', imageName, 'httpd', '-f', '-p', '61053');
    await eventually(async () =>
      expect(await h1.run('exec', 'deaf', 'netstat', '-ltn')).toContain(':61053'),
    );
    await h1.run('network', 'connect', 'first', 'deaf');
    // On a busy machine the agent answers the engine before the resolver has tried its sockets.
    await eventually(async () =>
      expect(await checkNames(socket, h1.socket)).toMatchObject([
        { state: 'broken', detail: expect.stringMatching(/container deaf .*EADDRINUSE/) },
      ]),
    );
    await h1.run('rm', '-f', 'deaf');
  });

  describeWherePossible(
    lackingForCni(engine.path) ?? lackingCompilers(engine.path),
    'in every runtime, with glibc, musl and Go',
    () => testNamesTable(() => docker, engine.path),
  );
});
