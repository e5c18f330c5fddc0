// Checks the promises P15 and P16.
// On real engines, the list names an operator's mistake, and is empty after its remedy. Projects
// that share names stay apart.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { commandsIn } from '@skein/advice';
import type { Problem } from '@skein/contracts';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { skipFileIf } from '../support/where-possible';
import { describeSharedNames } from './shared-names';
import { chosenEngine } from './tested-engine';

const engine = chosenEngine();
skipFileIf(engine.lacking ?? lackingForEngines(engine.path));

let docker: DockerStack;

beforeAll(async () => {
  docker = await DockerStack.start(engine.path, { managers: 1 });
});

afterAll(() => docker?.stop());

async function problemsOf(network: string): Promise<Problem[]> {
  const { body } = await docker.stack.call('GET', `/v1/problems?fresh=true&network=${network}`);
  return body.problems;
}

function untilListed(network: string, ...codes: string[]): Promise<Problem[]> {
  return eventually(async () => {
    const problems = await problemsOf(network);
    expect(problems.map(({ code }) => code).sort()).toEqual(codes);
    return problems;
  }, 60_000);
}

it('names a bridge that has the name of a network', async () => {
  const { h2 } = docker.engines;
  await h2.run('network', 'create', 'kamal');
  await docker.stack.skein('network create kamal');
  const [problem] = await untilListed('kamal', 'network_hidden');
  expect(problem).toMatchObject({ severity: 'broken', hosts: ['h2'] });
  const [line = ''] = commandsIn(problem?.detail ?? '');
  await h2.run(...line.split(' ').slice(1));
  await untilListed('kamal');
  await docker.hasObjects('kamal');
});

it('names a server on the loopback address, and a name that leads nowhere', async () => {
  const { h1, h2 } = docker.engines;
  await docker.network('shop', '10.86.0.0/24');
  const serve = (name: string, ...options: string[]) =>
    h2.run(
      ...['run', '--detach', '--init', '--network=shop', `--name=${name}`, imageName],
      ...['httpd', '-f', ...options],
    );
  await serve('web', '-p', '127.0.0.1:80');
  const asking = 'while :; do wget -qO- http://web/; wget -qO- http://db/; sleep 1; done';
  await h1.run(
    'run',
    '-d',
    '--init',
    '--network=shop',
    '--name=app',
    imageName,
    'sh',
    '-c',
    asking,
  );
  const problems = await untilListed('shop', 'name_not_found', 'not_listening');
  expect(problems.map(({ detail }) => detail).sort()).toEqual([
    expect.stringMatching(/^app on h1 asks for db, which leads to no container/),
    expect.stringMatching(/^web on h2 refuses connections\. It listens only on 127\.0\.0\.1:80/),
  ]);
  await h2.run('rm', '--force', 'web');
  for (const name of ['web', 'db']) await serve(name);
  await untilListed('shop');
});

it('names a stopped service whose port is one of -p, until it is removed', async () => {
  const { h1 } = docker.engines;
  await docker.network('site', '10.89.0.0/24', { confined: true, outbound: true });
  const labels = ['project=site', 'service=nginx'].map(
    (text) => `--label=com.docker.compose.${text}`,
  );
  await docker.run('h1', 'site-nginx-1', '--network=site', '--publish=8089:80', ...labels);
  await eventually(async () =>
    expect(await docker.stack.skein('endpoint show site site-nginx-1 --json')).toContain('8089:80'),
  );
  await h1.run('stop', '--time=0', 'site-nginx-1');
  expect(await untilListed('site', 'port_without_backend')).toMatchObject([
    { severity: 'broken', detail: expect.stringMatching(/8089:80.*site-nginx-1 on h1 is stopped/) },
  ]);
  await h1.run('rm', 'site-nginx-1');
  await untilListed('site');
});

it('names a sidecar that its restarted owner has left without a network', async () => {
  const { h2 } = docker.engines;
  await docker.network('tunnels', '10.87.0.0/24');
  await docker.run('h2', 'vpn', '--network=tunnels');
  await docker.run('h2', 'sidecar', '--network=container:vpn');
  await h2.run('restart', '--time=0', 'vpn');
  expect(await untilListed('tunnels', 'sidecar_left')).toMatchObject([
    { subject: 'tunnels/sidecar' },
  ]);
  await h2.run('restart', '--time=0', 'sidecar');
  await untilListed('tunnels');
});

describeSharedNames(() => docker);
