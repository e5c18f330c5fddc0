// What names say while containers change: each case asks the resolvers of all three hosts, which must agree. The network is `web`,
// and `startAskers` comes first.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import { resolverAddress } from '@skein/names';
import { home } from '../support/skein-command';
import { hostIds, type DockerStack, type HostId } from './docker-stack';
import { soon } from './runtime-steps';

/** Survives SIGHUP and SIGTERM, like a server that reloads and that finishes its requests. */
const server = ['sh', '-c', 'trap : HUP TERM; while :; do sleep 1 & wait; done'];
const healthCheck = ['--health-cmd', 'test -e /tmp/ok', '--health-retries', '1'];
const quickHealthCheck = [...healthCheck, '--health-interval', '300ms'];

export async function startAskers(docker: DockerStack): Promise<void> {
  await Promise.all(hostIds.map((host) => docker.run(host, `asker-${host}`, '--network', 'web')));
}

async function expectAnswer(
  { engines }: DockerStack,
  name: string,
  addresses: readonly string[],
): Promise<void> {
  const answerOn = async (host: HostId): Promise<string[]> => {
    const ask = ['nslookup', '-type=a', `${name}.web`, resolverAddress];
    const { stdout } = await engines[host].try('exec', `asker-${host}`, ...ask);
    expect(stdout).toMatch(/^Server:/);
    return (stdout.match(/(?<=^Address: ).*$/gm) ?? []).toSorted();
  };
  await soon(async () => {
    const answers = await Promise.all(hostIds.map(answerOn));
    expect({ [name]: answers }).toEqual({ [name]: hostIds.map(() => addresses.toSorted()) });
  });
}

/** `reasons`: by backend, `live` or why it is left out. */
function expectBackends(
  { stack }: DockerStack,
  service: string,
  reasons: Readonly<Record<string, string>>,
): Promise<void> {
  return soon(async () => {
    const { body } = await stack.call('GET', `/v1/networks/web/services/${service}`);
    const backends: { name: string; state: string; reason?: string }[] = body.backends;
    const found = backends.map(({ name, state, reason }) => [name, reason ?? state]);
    expect(Object.fromEntries(found)).toEqual(reasons);
  });
}

async function start(docker: DockerStack, host: HostId, name: string, ...options: string[]) {
  const run = ['run', '-d', '--name', name, '--network', 'web', ...options];
  await docker.engines[host].run(...run, imageName, ...server);
  return docker.addressOf(host, name, 'web');
}

export async function serveOnlyWhenReady(docker: DockerStack): Promise<void> {
  const { h2 } = docker.engines;
  const member = ['--network-alias', 'pool', '--label', 'com.docker.compose.service=shop'];
  const [steady, changing] = await Promise.all([
    start(docker, 'h1', 'steady', ...member),
    start(docker, 'h2', 'changing', ...member, ...quickHealthCheck, '--health-start-period', '1h'),
  ]);
  const expectState = async (state: string): Promise<void> => {
    for (const name of ['shop', 'pool']) {
      await expectBackends(docker, name, { steady: 'live', changing: state });
      await expectAnswer(docker, `${name}`, state === 'live' ? [steady, changing] : [steady]);
    }
    await expectAnswer(docker, 'changing', [changing]);
  };
  await expectState('starting');
  await h2.run('exec', 'changing', 'touch', '/tmp/ok');
  await expectState('live');
  await h2.run('kill', '--signal', 'HUP', 'changing');
  await h2.run('exec', 'changing', 'rm', '/tmp/ok');
  await expectState('unhealthy');
  const { url, token, control } = docker.stack.cluster;
  const env = { ...process.env, SKEIN_URL: url, SKEIN_TOKEN: token };
  const shown = spawnSync(join(home, 'skein'), ['service', 'show', 'web', 'shop'], {
    env,
    encoding: 'utf8',
  });
  expect(shown.stdout).toMatch(/changing .* suspended +unhealthy: its health check fails/);
  await h2.run('exec', 'changing', 'touch', '/tmp/ok');
  await h2.run('pause', 'changing');
  await expectState('paused');
  await h2.run('unpause', 'changing');
  await expectState('live');
  await control.call('kill', { process: 'agent-h2' });
  await h2.run('kill', '--signal', 'TERM', 'changing');
  await control.call('start', { process: 'agent-h2' });
  await expectState('stopping');
  await h2.run('restart', '-t', '0', 'changing');
  await expectAnswer(docker, 'pool', [steady, await docker.addressOf('h2', 'changing', 'web')]);
  await Promise.all([docker.engines.h1.run('rm', '-f', 'steady'), h2.run('rm', '-f', 'changing')]);
  await expectAnswer(docker, 'pool', []);
}

export async function followContainer(docker: DockerStack): Promise<void> {
  const { h1, h2 } = docker.engines;
  const current = async (name: string): Promise<string[]> => [
    await docker.addressOf('h2', name, 'web'),
  ];
  const [old, next] = await Promise.all([
    start(docker, 'h1', 'site'),
    start(docker, 'h2', 'draft', '--network-alias', 'preview'),
  ]);
  await expectAnswer(docker, 'site', [old]);
  await expectAnswer(docker, 'draft', [next]);
  await h2.run('rename', 'draft', 'site');
  await expectAnswer(docker, 'draft', []);
  await expectAnswer(docker, 'site', [old, next]);
  await h1.run('rm', '-f', 'site');
  await expectAnswer(docker, 'site', [next]);
  await soon(async () => {
    const { body } = await docker.stack.call('GET', '/v1/networks/web/endpoints/site');
    expect(body).toMatchObject({ name: 'site', host: 'h2' });
  });
  await h2.run('stop', '-t', '0', 'site');
  await expectAnswer(docker, 'site', []);
  await h2.run('rename', 'site', 'final');
  await h2.run('start', 'final');
  for (const name of ['final', 'preview']) {
    await expectAnswer(docker, `${name}`, await current('final'));
  }
  await expectAnswer(docker, 'site', []);
  await h2.run('network', 'disconnect', 'web', 'final');
  await expectAnswer(docker, 'final', []);
  await h2.run('network', 'connect', '--alias', 'again', 'web', 'final');
  await expectAnswer(docker, 'again', await current('final'));
  await expectAnswer(docker, 'preview', []);
  await h2.run('rm', '-f', 'final');
}

export async function leaveOutTasks(docker: DockerStack): Promise<void> {
  const { h1 } = docker.engines;
  const create = ['service', 'create', '--detach', '--no-resolve-image', '--name', 'slow'];
  const options = [
    ...['--network', 'web_swarm', '--constraint', 'node.role==manager'],
    ...[...quickHealthCheck, '--health-start-period', '1h', '--stop-grace-period', '1h'],
  ];
  await h1.run(...create, ...options, imageName, ...server);
  let task = '';
  await soon(async () => {
    task = await h1.run('ps', '--format', '{{.Names}}', '--filter', 'name=slow');
    expect(task).not.toBe('');
  });
  const address = await docker.addressOf('h1', task, 'web_swarm');
  await expectBackends(docker, 'slow', { [task]: 'starting' });
  await expectAnswer(docker, `${task}`, [address]);
  await expectAnswer(docker, 'slow', []);
  await h1.run('exec', task, 'touch', '/tmp/ok');
  await expectAnswer(docker, 'slow', [address]);
  await h1.run('service', 'rm', 'slow');
  await expectBackends(docker, 'slow', { [task]: 'stopping' });
  await expectAnswer(docker, 'slow', []);
  await h1.run('kill', task);
}
