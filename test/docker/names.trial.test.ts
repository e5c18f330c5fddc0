// Names of containers across hosts: every name that Docker's own resolver finds on one host is found from another host, also after a
// container has left its first network. Then the table of cases for all runtimes.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForCni, lackingForEngines } from '@skein/docker-engines';
import { agentNetnsPrefix } from '@skein/local-cluster';
import { resolverSocket } from '@skein/names';
import { eventually, lastingProblems } from '@skein/waiting';
import { checkNames } from '../../apps/cli/src/commands/name-checks';
import { describeWherePossible } from '../support/where-possible';
import { DockerStack, type HostId } from './docker-stack';
import { lackingCompilers } from './lookup/lookup-programs';
import { testNamesTable } from './names-table';
import { chosenEngine } from './tested-engine';

const engine = chosenEngine();
const lacking = engine.lacking ?? lackingForEngines(engine.path, ['docker-compose']);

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

  it('with underscores, dots and capitals, as well as aliases, hostnames and ids, are found from another host', async () => {
    const more = ['--network-alias', 'Pay_API', '--hostname', 'ledger'];
    const id = await docker.run('h2', 'My_db.1', '--network', 'first', ...more);
    const address = await docker.addressOf('h2', 'My_db.1', 'first');
    const names = ['my_db.1', 'MY_DB.1.first', 'pay_api', 'Pay_Api.First', 'ledger'];
    expect(await notFound('h1', 'asker', [...names, id.slice(0, 12)], address)).toEqual([]);
    const endpoints = await docker.endpoints('first');
    const container = { runtime: 'docker', id };
    expect(endpoints).toContainEqual(expect.objectContaining({ name: 'my_db.1', container }));
    await docker.engines.h2.run('rm', '-f', 'My_db.1');
  });

  it('of a compose service with an underscore are found from another host', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-names-'));
    const service = { image: imageName, command: 'sleep 86400', init: true, networks: ['first'] };
    const services = { pay_api: service };
    const file = { version: '3.7', services, networks: { first: { external: true } } };
    writeFileSync(join(folder, 'docker-compose.yml'), JSON.stringify(file));
    const compose = (...args: string[]) => docker.engines.h2.compose(folder, '-p', 'shop', ...args);
    try {
      expect(await compose('up', '-d')).toMatchObject({ code: 0 });
      const container = await docker.engines.h2.run('ps', '-q', '--filter', 'name=shop');
      const address = await docker.addressOf('h2', container, 'first');
      const names = ['pay_api', 'tasks.pay_api', 'pay_api.first'];
      expect(await notFound('h1', 'asker', names, address)).toEqual([]);
    } finally {
      await compose('down', '-t', '2');
      rmSync(folder, { recursive: true, force: true });
    }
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
