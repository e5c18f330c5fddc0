// docker-compose up on a real engine: the cluster becomes healthy, hosts reach each other through their tunnels, the leader's container is
// killed, hosts are added, and nothing is left at the end.
// Runs alone: it checks the whole machine for leftovers.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { lackingForEngines } from '@skein/docker-engines';
import { eventually, lastingProblems } from '@skein/waiting';
import { readmeBlock } from '../docs/code-blocks';
import { machineSnapshot, type MachineSnapshot } from '../support/machine-snapshot';
import { home } from '../support/skein-command';
import { describeWherePossible, stopAtFirstFailure } from '../support/where-possible';
import { ComposeProject } from './compose-project';

stopAtFirstFailure();

const lacking = lackingForEngines(undefined, ['docker-compose', 'curl']);
const nameOfLeader = { m1: 'consensus-1', m2: 'consensus-2', m3: 'consensus-3' } as const;

describeWherePossible(lacking, 'docker-compose up', () => {
  let before: MachineSnapshot;
  let project: ComposeProject;

  /** Containers that are not healthy. */
  const unhealthy = async (): Promise<string[]> =>
    (await project.containers())
      .filter(
        ({ service, health, state }) =>
          !['init', 'welcome'].includes(service) && `${state} ${health}` !== 'running healthy',
      )
      .map(({ name, health, state }) => `${name} is ${state} ${health}`);

  const json = async (...args: readonly string[]) =>
    JSON.parse(await project.skein(...args, '--json'));

  /** Creates an attached namespace on the nth host that uses the network's resolver. */
  async function attach(host: number, name: string): Promise<void> {
    const names = `mkdir -p /etc/netns/${name}; echo nameserver 169.254.83.107 > /etc/netns/${name}/resolv.conf`;
    await project.inside('agent', host, 'sh', '-c', `ip netns add ${name}; ${names}`);
    const where = ['--host', `agent-${host}`, '--netns', `/run/netns/${name}`];
    const { behind } = await json('attach', 'web', ...where, '--name', name);
    expect(behind).toEqual([]);
  }

  const ping = (host: number, from: string, to: string): Promise<string> =>
    project.inside('agent', host, 'ip', 'netns', 'exec', from, 'ping', '-c', '2', '-W', '5', to);

  beforeAll(async () => {
    before = machineSnapshot(home);
    project = await ComposeProject.prepare();
  });
  afterAll(() => project?.stop());

  it('runs the commands of the README, and tells the user how to go on', async () => {
    const commands = readmeBlock('docker-compose up');
    for (const { text, shows } of commands) expect(await project.type(text)).toContain(shows);
    await eventually(async () => {
      const welcome = await project.compose('logs', 'welcome');
      expect(welcome).toContain('http://127.0.0.1:8480');
      expect(welcome).toContain(commands[1]?.text);
    });
    expect(await project.type('stat -c %a "$NATS_CREDS"')).toBe('600\n');
  });

  it('starts all containers, which become healthy', async () => {
    await eventually(async () => expect(await unhealthy()).toEqual([]), 180_000);
    const services = (await project.containers()).map(({ service }) => service);
    expect(services.filter((name) => name === 'agent')).toHaveLength(3);
    expect(services).toHaveLength(16);
    const { members } = await json('cluster', 'status');
    expect(members).toHaveLength(3);
  });

  it('gives no container more privileges than it needs', async () => {
    const limits = await project.limits();
    expect([...limits.values()].every(({ isReadOnly }) => isReadOnly)).toBe(true);
    const { agent, ...others } = Object.fromEntries(limits);
    expect(new Set(Object.values(others).flatMap(({ adds }) => adds))).toEqual(new Set());
    expect(Object.values(others).every(({ user }) => user === '10001:0')).toBe(true);
    expect(agent?.adds.map((name) => name.replace('CAP_', '')).sort()).toEqual([
      'NET_ADMIN',
      'NET_BIND_SERVICE',
      'NET_RAW',
      'SYS_ADMIN',
    ]);
    const image = ['run', '--rm', '--entrypoint', 'find', 'skein:stack-2'];
    const keys = await project.engine.client.run(
      ...image,
      '/authority',
      '/hand-out',
      '/keys',
      '-type',
      'f',
    );
    expect(keys).toBe('');
  });

  it('mounts no file of the clone, which SELinux would refuse', async () => {
    const format = '{{range .Mounts}}{{println .Type}}{{end}}';
    const types = await project.type('docker inspect --format "$1" $(docker ps -aq)', format);
    expect(new Set(types.trim().split(/\s+/))).toEqual(new Set(['volume']));
  });

  it('leaves out no-new-privileges if .env says so, as Docker from snap needs', async () => {
    const run = 'docker-compose run --rm -T --entrypoint grep skein NoNewPrivs /proc/self/status';
    const line = `echo SKEIN_NO_NEW_PRIVILEGES=false >.env; ${run}; docker-compose config; rm .env`;
    const output = await project.type(line);
    expect(output).toContain('NoNewPrivs:\t0');
    expect(output).not.toContain('no-new-privileges:true');
  });

  it('encrypts all connections with TLS, and has a separate user for each service', async () => {
    const users = new Set<string>();
    for (const server of ['nats-1', 'nats-2', 'nats-3']) {
      const ask = (path: string) =>
        project.inside(server, 1, 'wget', '-Y', 'off', '-qO-', `http://127.0.0.1:8222/${path}`);
      const { connections } = JSON.parse(await ask('connz?auth=1'));
      for (const { tls_version, name, name_tag } of connections) {
        expect({ name, tls_version }).toEqual({ name, tls_version: '1.3' });
        users.add(name_tag);
      }
      const { num_routes } = JSON.parse(await ask('routez'));
      expect(num_routes).toBeGreaterThanOrEqual(2);
    }
    expect([...users].sort()).toEqual(
      ['agent-1', 'agent-2', 'agent-3', 'consensus', 'gateway', 'ipam', 'registry'].sort(),
    );
  });

  it('attaches endpoints on two hosts that reach each other by name', async () => {
    await json('network', 'create', 'web');
    await attach(1, 'aa');
    await attach(2, 'bb');
    expect(await ping(1, 'aa', 'bb')).toContain(' 0% packet loss');
    const matrix = lastingProblems(async () => {
      const { findings } = await json('doctor');
      // The image of NATS is made from this machine's server, which may be old.
      return findings.filter(
        ({ check, state }: Record<string, string>) => state !== 'ok' && check !== 'nats-server',
      );
    }, 60_000);
    expect(await matrix).toEqual([]);
  });

  it('continues when the leader’s container is killed, and is complete again after the next up', async () => {
    const { leaderId } = await json('cluster', 'status');
    const leader = nameOfLeader[leaderId as keyof typeof nameOfLeader];
    await project.compose('kill', '-s', 'KILL', leader);
    expect(await ping(2, 'bb', 'aa')).toContain(' 0% packet loss');
    await attach(3, 'cc');
    expect(await ping(3, 'cc', 'aa')).toContain(' 0% packet loss');
    // Creates no new keys. A fourth host joins with the token of the first ones.
    await project.compose('up', '-d', '--scale', 'agent=4');
    await eventually(async () => expect(await unhealthy()).toEqual([]), 180_000);
    const { hosts } = await json('host', 'list');
    const up = hosts.filter(({ state }: { state: string }) => state === 'up');
    // With Docker's addresses, hosts that start in another order would be refused for ever.
    expect(up.map(({ name, vtep }: Record<string, string>) => `${name} ${vtep}`).sort()).toEqual(
      [1, 2, 3, 4].map((number) => `agent-${number} 198.18.0.${number}`),
    );
    await attach(4, 'dd');
    expect(await ping(4, 'dd', 'aa')).toContain(' 0% packet loss');
  });

  it('leaves nothing after down', async () => {
    await project.compose('down', '-v');
    expect(await project.containers()).toEqual([]);
    const { client } = project.engine;
    expect(await client.run('volume', 'ls', '-q')).toBe('');
    const networks = await client.run('network', 'ls', '--format', '{{.Name}}');
    expect(networks.split('\n').sort()).toEqual(['bridge', 'host', 'none']);
    await project.stop();
    expect(machineSnapshot(home)).toEqual(before);
  });
});
