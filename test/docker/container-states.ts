// What names say while containers change: each case asks the resolvers of all three hosts, which must agree.

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { enginePaths, imageName, type Podman } from '@skein/docker-engines';
import { type DockerStack, type HostId, hostIds } from '@skein/harness';
import { resolverAddress } from '@skein/names';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { output } from './runtimes';

/** Survives SIGHUP and SIGTERM, like a server that reloads and that finishes its requests. */
const server = ['sh', '-c', 'trap : HUP TERM; while :; do sleep 1 & wait; done'];
const healthCheck = ['--health-cmd', 'test -e /tmp/ok', '--health-retries', '1'];
const quickHealthCheck = [...healthCheck, '--health-interval', '300ms'];

/** Creates the network `with6`, and a client on each host that is on `with6` and `web`. */
export async function prepareStates(docker: DockerStack): Promise<void> {
  const { stack } = docker;
  await docker.network('with6', '', {
    subnets: [{ cidr: '10.85.0.0/24' }, { cidr: 'fd00:85::/64' }],
  });
  for (const host of hostIds) {
    const name = `asker-${host}`;
    const { netns } = await stack.cluster.control.call('addContainer', { name });
    for (const network of ['web', 'with6']) {
      const body = { host, name, sandbox: { netns } };
      expect((await stack.call('POST', `/v1/networks/${network}/endpoints`, body)).status).toBe(
        201,
      );
    }
  }
}

async function expectAnswer(
  { stack }: DockerStack,
  name: string,
  addresses: readonly string[],
  type = 'a',
): Promise<void> {
  const argv = ['busybox', 'nslookup', `-type=${type}`, `${name}.`, resolverAddress];
  const answerOn = async (host: HostId): Promise<string[]> => {
    const { stdout } = await stack.cluster.control.call('run', {
      container: `asker-${host}`,
      argv,
    });
    expect(stdout).toMatch(/^Server:/);
    return (stdout.match(/(?<=^Address: ).*$/gm) ?? []).toSorted();
  };
  await eventually(async () => {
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
  return eventually(async () => {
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
  const { h1, h2 } = docker.engines;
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
  const explained = await docker.stack.call('GET', '/v1/explain?network=web&from=asker-h3&to=shop');
  expect(explained.body.steps[0].detail).toContain(
    'Traced: steady. Left out: changing (unhealthy)',
  );
  await h2.run('exec', 'changing', 'touch', '/tmp/ok');
  // Not the other one: Docker 20.10 may hang if a pause interrupts a health check.
  await h1.run('pause', 'steady');
  await expectBackends(docker, 'shop', { steady: 'paused', changing: 'live' });
  await expectAnswer(docker, 'shop', [changing]);
  await h1.run('unpause', 'steady');
  await expectState('live');
  await control.call('kill', { process: 'agent-h2' });
  await h2.run('kill', '--signal', 'TERM', 'changing');
  await control.call('start', { process: 'agent-h2' });
  await expectState('stopping');
  await h2.run('restart', '-t', '0', 'changing');
  await expectAnswer(docker, 'pool', [steady, await docker.addressOf('h2', 'changing', 'web')]);
  await Promise.all([h1.run('rm', '-f', 'steady'), h2.run('rm', '-f', 'changing')]);
  await expectAnswer(docker, 'pool', []);
}

export async function followContainer(docker: DockerStack): Promise<void> {
  const { h1, h2 } = docker.engines;
  const current = async (name: string): Promise<string[]> => [
    await docker.addressOf('h2', name, 'web'),
  ];
  // For a moment, both containers have the name `site`.
  const onBoth = '--label=skein.hosts=h1,h2';
  const [old, next] = await Promise.all([
    start(docker, 'h1', 'site', onBoth),
    start(docker, 'h2', 'draft', '--network-alias', 'preview', onBoth),
  ]);
  await expectAnswer(docker, 'site', [old]);
  await expectAnswer(docker, 'draft', [next]);
  await h2.run('rename', 'draft', 'site');
  await expectAnswer(docker, 'draft', []);
  await expectAnswer(docker, 'site', [old, next]);
  await h1.run('rm', '-f', 'site');
  await expectAnswer(docker, 'site', [next]);
  await eventually(async () => {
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
  await eventually(async () => {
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

/** Podman runs on h3. Without systemd it does not run health checks by itself. */
export async function followPodman(docker: DockerStack, podman: Podman): Promise<void> {
  const run = (...args: string[]): Promise<string> => output(podman.run(...args));
  const [first] = await Promise.all([
    start(docker, 'h1', 'first', '--network-alias', 'mixed'),
    output(podman.start('second', ['--network', 'web:alias=mixed', ...healthCheck], server)),
  ]);
  const { podmanSocket } = enginePaths(docker.stack.cluster.record.dataDir, 'h3');
  const stopApi = await podman.serveApi(podmanSocket);
  await expectBackends(docker, 'mixed', { first: 'live', second: 'starting' });
  await expectAnswer(docker, 'mixed', [first]);
  await podman.run('healthcheck', 'run', 'second');
  await expectBackends(docker, 'mixed', { first: 'live', second: 'unhealthy' });
  await run('exec', 'second', 'touch', '/tmp/ok');
  await run('healthcheck', 'run', 'second');
  await run('rename', 'second', 'third');
  await expectBackends(docker, 'mixed', { first: 'live', third: 'live' });
  const { body } = await docker.stack.call('GET', '/v1/networks/web/endpoints/third');
  await expectAnswer(docker, 'mixed', [first, body.addresses[0].split('/')[0]]);
  await expectAnswer(docker, 'second', []);
  const stopping = podman.run('stop', '--time', '60', 'third');
  await expectBackends(docker, 'mixed', { first: 'live', third: 'stopping' });
  await Promise.all([run('kill', 'third'), docker.engines.h1.run('rm', '-f', 'first'), stopping]);
  await stopApi();
}

export async function goWithoutIpv6(docker: DockerStack, podman: Podman): Promise<void> {
  const { stack } = docker;
  const options = ['--network', 'with6', '--sysctl', 'net.ipv6.conf.all.disable_ipv6=1'];
  await Promise.all([
    docker.run('h1', 'v4-docker', ...options),
    output(podman.start('v4-podman', options)),
  ]);
  for (const name of ['v4-docker', 'v4-podman']) {
    await eventually(async () => {
      const { body } = await stack.call('GET', `/v1/networks/with6/endpoints/${name}`);
      expect(body).toMatchObject({ isIpv6Disabled: true });
      expect(body.faults).toBeUndefined();
    });
    await expectAnswer(docker, name, [], 'aaaa');
    const argv = ['busybox', 'ping', '-c', '1', '-W', '5', name];
    await stack.cluster.control.call('setNameserver', {
      container: 'asker-h2',
      address: resolverAddress,
    });
    await output(stack.cluster.control.call('run', { container: 'asker-h2', argv }));
  }
  const audit = await stack.call('POST', '/v1/addresses:audit', { network: 'with6' });
  expect(audit.body).toMatchObject({ ok: true, findings: [] });
}

/** Together, the labels are larger than a message, also when it is compressed. */
export async function enrolDespiteLabels(docker: DockerStack): Promise<void> {
  const labels = Object.fromEntries(
    Array.from({ length: 400 }, (_, at) => [`key-${at}`, randomBytes(750).toString('base64')]),
  );
  const names = Array.from({ length: 4 }, (_, at) => `big${at}`);
  for (const name of names) {
    expect((await docker.stack.call('POST', '/v1/networks', { name, labels })).status).toBe(201);
  }
  await docker.network('after-big', '10.88.0.0/24');
  for (const name of names) {
    await eventually(() =>
      docker.engines.h1.run('network', 'inspect', '--format', '{{.Name}}', name),
    );
    await docker.stack.call('DELETE', `/v1/networks/${name}`);
  }
}
