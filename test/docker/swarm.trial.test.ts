// Docker engines in Swarm mode: the tasks of a service are on the same network as other containers and network namespaces.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { enginePaths, imageName, lackingForCni, type Podman } from '@skein/docker-engines';
import { DockerStack, type HostId, hostIds } from '@skein/harness';
import { resolverAddress } from '@skein/names';
import { eventually, lastingProblems } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import {
  enrolDespiteLabels,
  followContainer,
  followPodman,
  goWithoutIpv6,
  leaveOutTasks,
  prepareStates,
  serveOnlyWhenReady,
} from './container-states';
import { openRuntimes, output, type HostRuntimes } from './runtimes';
import {
  hostAddresses,
  joinSwarm,
  networkForServices,
  startSwarm,
  swarmCommand,
} from './swarm-stack';
import { chosenEngine } from './tested-engine';

const { path, lacking } = chosenEngine();

describeWherePossible(lacking ?? lackingForCni(path), 'services of Docker Swarm', () => {
  let docker: DockerStack;
  let onH3: HostRuntimes;
  let folder: string;

  const tasks = async () => {
    const endpoints = await docker.endpoints('web');
    return endpoints.filter(({ service }) => service === 'api');
  };
  /** Waits until the tasks of the service have endpoints on exactly these hosts. */
  const runsOn = (...hosts: readonly HostId[]) =>
    lastingProblems(async () => {
      const found = (await tasks()).map(({ host }) => host).toSorted();
      return found.join() === hosts.join() ? [] : [`tasks on ${found.join()}`];
    });

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-runtimes-'));
    docker = await DockerStack.start(path);
    [onH3] = await Promise.all([
      openRuntimes(docker, 'h3', { folder, path, networks: ['web', 'with6'] }),
      startSwarm(docker, '--dispatcher-heartbeat', '1s'),
    ]);
    await networkForServices(docker, 'web', '10.84.0.0/24');
  });

  afterAll(async () => {
    await docker?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('reach containers of all runtimes and network namespaces by name, and are found by the name of the service', async () => {
    const service = ['--name', 'api', '--replicas', '3', '--network', 'web_swarm', '--init'];
    const quick = [
      '--detach',
      '--no-resolve-image',
      '--stop-grace-period',
      '1s',
      '--restart-delay',
      '0s',
    ];
    const port = ['--publish', 'mode=host,target=80,published=8089'];
    const server = [imageName, 'httpd', '-f', '-p', '80', '-h', '/etc'];
    await docker.engines.h1.run('service', 'create', ...service, ...quick, ...port, ...server);
    await docker.run('h2', 'plain', '--network', 'web');
    const { control } = docker.stack.cluster;
    const { netns } = await control.call('addContainer', { name: 'bare' });
    const bare = { host: 'h1', name: 'bare', sandbox: { netns } };
    expect((await docker.stack.call('POST', '/v1/networks/web/endpoints', bare)).status).toBe(201);
    await control.call('setNameserver', { container: 'bare', address: resolverAddress });
    await onH3.podman.start({ name: 'db', network: 'web' });
    await onH3.containerd.start({ name: 'cache', network: 'web' });
    expect(await runsOn(...hostIds)).toEqual([]);
    const members: Record<string, (...argv: string[]) => Promise<string>> = {
      plain: (...argv) => docker.engines.h2.run('exec', 'plain', ...argv),
      bare: (...argv) => output(control.call('run', { container: 'bare', argv })),
      db: (...argv) => onH3.podman.exec('db', ...argv),
      cache: (...argv) => onH3.containerd.exec('cache', ...argv),
    };
    for (const { host, name } of await tasks()) {
      members[name] = (...argv) => docker.engines[host as HostId].run('exec', name, ...argv);
    }
    const pingAll = 'for to; do ping -c 1 -W 1 "$to" >/dev/null || echo "$0 to $to"; done';
    await eventually(async () => {
      const answers = Object.entries(members).map(([from, run]) =>
        run('sh', '-c', pingAll, from, 'api', ...Object.keys(members)),
      );
      expect((await Promise.all(answers)).filter((lost) => lost !== '')).toEqual([]);
    });
    // A ping of the service shows only that one of its tasks is listed.
    await eventually(async () => {
      const { stdout } = await docker.engines.h2.try('exec', 'plain', 'nslookup', 'api');
      for (const { addresses } of await tasks())
        expect(stdout).toContain(`Address: ${addresses[0]?.split('/')[0]}\n`);
    });
    const published = `http://${hostAddresses.h2}:8089/hostname`;
    const fetch = ['busybox', 'wget', '-q', '-O', '-', published];
    const fetched = await control.call('run', { netns: 'host-h1', argv: fetch });
    expect(fetched).toMatchObject({ code: 0 });
  });

  describe('and other containers', () => {
    beforeAll(() => prepareStates(docker));

    it.each<[string, (stack: DockerStack, podman: Podman) => Promise<void>]>([
      ['are tasks of their service only while they can serve', leaveOutTasks],
      ['are in services and shared aliases only while they can serve', serveOnlyWhenReady],
      ['keep the right names through every change', followContainer],
      ['do so with Podman too', followPodman],
      ['have no IPv6 address in answers if they disable IPv6', goWithoutIpv6],
      ['get new networks although others have large labels', enrolDespiteLabels],
    ])('%s', (_, run) => run(docker, onH3.podmanClient));
  });

  it('move to other engines when theirs dies or leaves the swarm, and their addresses become free', async () => {
    const { control } = docker.stack.cluster;
    // The published port allows one task on each host. So h2 gets the task of h3 only because it has left and joined again.
    await docker.engines.h2.run('swarm', 'leave');
    expect(await runsOn('h1', 'h3')).toEqual([]);
    await eventually(async () => {
      const states = await docker.engines.h1.run(
        'service',
        'ps',
        '--format',
        '{{.CurrentState}}',
        'api',
      );
      expect(states).toContain('Pending');
    });
    await docker.engines.h1.run('service', 'scale', '--detach', 'api=2');
    await control.call('kill', { process: 'engine-h3' });
    await joinSwarm(docker, 'h2');
    // The container on h3 still runs, and keeps its address until its engine returns.
    expect(await runsOn(...hostIds)).toEqual([]);
    await control.call('start', { process: 'engine-h3' });
    expect(await runsOn('h1', 'h2')).toEqual([]);
  });

  it('start again on a manager whose engine has started before the agent', async () => {
    const { control, record } = docker.stack.cluster;
    const { h1 } = docker.engines;
    const create = ['service', 'create', '--detach', '--no-resolve-image', '--init'];
    const pinned = ['--name=pinned', '--constraint=node.role==manager', '--network=web_swarm'];
    await h1.run(...create, ...pinned, imageName, 'sleep', '1000');
    await eventually(async () =>
      (await docker.endpoints('web')).some(({ service }) => service === 'pinned'),
    );
    await control.call('stop', { process: 'engine-h1' });
    await control.call('kill', { process: 'agent-h1' });
    // As after a reboot.
    rmSync(join(enginePaths(record.dataDir, 'h1').plugins, 'skein.sock'));
    const starting = control.call('start', { process: 'engine-h1' });
    const log = join(record.dataDir, 'logs', 'engine-h1.log');
    await eventually(
      () => expect(readFileSync(log, 'utf8')).toContain('failed to enable plugin'),
      60_000,
    );
    await control.call('start', { process: 'agent-h1' });
    await starting;
    await eventually(async () => {
      const task = await h1.run('ps', '-q', '--filter', 'name=pinned');
      await h1.run('exec', task, 'ping', '-c', '1', '-W', '1', 'plain');
    }, 60_000);
  });

  it('lose the networks when the plugin is removed', async () => {
    const refused = await swarmCommand(docker, 'disable-swarm', 'h1');
    expect([refused.code, refused.stderr]).toEqual([4, expect.stringContaining('network_in_use')]);
    await docker.engines.h1.run('service', 'rm', 'api', 'pinned');
    // The engine needs some seconds to stop the containers.
    await eventually(async () => {
      const disabled = await Promise.all(
        hostIds.map((host) => swarmCommand(docker, 'disable-swarm', host)),
      );
      expect(disabled.flatMap(({ code, stderr }) => (code === 0 ? [] : [stderr]))).toEqual([]);
    });
    expect(await tasks()).toEqual([]);
    await eventually(async () => {
      const listed = async (host: HostId): Promise<string[]> =>
        (await docker.engines[host].run('network', 'ls', '--format', '{{.Name}}')).split('\n');
      // An engine that has restarted with tasks may refuse for good to remove their template. That of h2 has not restarted.
      expect([
        ...(await listed('h1')).filter((name) => name === 'web_swarm'),
        ...(await listed('h2')).filter((name) => name.startsWith('web_')),
      ]).toEqual([]);
    }, 15_000);
  });
});
