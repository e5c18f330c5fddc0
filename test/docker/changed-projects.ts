// Projects whose files change, and one project on several hosts. `skein verify changes` runs many more sequences, also with Podman.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { runSequence, type Machines } from '@skein/application';
import { DockerClient, imageName } from '@skein/docker-engines';
import type { DockerStack, HostId } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { composePrograms, documented, lackingCurrentCompose } from './compose-projects';
import { startOutsideServer } from './lookup/lookup-programs';
import { output } from './runtimes';

const spread = { 'skein.spread': 'true' };
const server = { image: imageName, command: 'httpd -f -h /etc', stop_signal: 'SIGKILL' };

function machinesOf({ stack, engines }: DockerStack, folder: string, path: string): Machines {
  const { control } = stack.cluster;
  return {
    on: (host, script) => {
      const env = [
        `DOCKER_HOST=unix://${engines[host].socket}`,
        `PATH=${dirname(composePrograms.current)}:${path}`,
      ];
      const argv = ['env', ...env, 'sh', '-ec', script];
      return output(control.call('run', { netns: `host-${host}`, argv, timeoutMs: 90_000 }));
    },
    restartDocker: async (host) => {
      await control.call('stop', { process: `engine-${host}` });
      await control.call('start', { process: `engine-${host}` });
    },
    skein: async (line) => {
      const { code, stdout, stderr } = await stack.commands.run(line.split(' '));
      if (code !== 0) throw new Error(`skein ${line}: ${stderr}`);
      return stdout;
    },
    image: imageName,
    folder,
  };
}

const resetDefaults = 'cluster defaults --services dns --no-outbound';

async function prepareMachines(docker: DockerStack, path: string): Promise<Machines> {
  const folder = mkdtempSync(join(docker.stack.cluster.record.dataDir, 'changes-'));
  const machines = machinesOf(docker, folder, path);
  await startOutsideServer(docker, folder);
  await machines.skein('cluster defaults --services vip --outbound');
  return machines;
}

export function describeSeededChanges(stack: () => DockerStack, path: string): void {
  describeWherePossible(lackingCurrentCompose, 'projects that change at random', () => {
    afterAll(() => stack().stack.skein(resetDefaults));

    it('after each step of a seeded sequence, names and ports lead to the same containers as on a bridge', async () => {
      const machines = await prepareMachines(stack(), path);
      const report = await runSequence({ machines, runtime: 'docker', seed: 1, steps: 5 });
      expect(report).toEqual({ ...report, problems: [] });
      expect(report.answers).toBeGreaterThan(100);
    });
  });
}

export function describeChangedProjects(stack: () => DockerStack, path: string): void {
  describeWherePossible(lackingCurrentCompose, 'projects that change', () => {
    let machines: Machines;

    async function compose(host: HostId, file: object, command: string): Promise<string> {
      const place = join(machines.folder, `${host}.yml`);
      writeFileSync(place, JSON.stringify(file));
      return machines.on(host, `docker-compose -p mill -f ${place} ${command} 2>&1`);
    }
    const warnings = async (): Promise<string[]> =>
      (await stack().stack.skein('doctor'))
        .split('\n')
        .filter((line) => line.includes('network mill-'));
    const untilDeleted = (): Promise<void> =>
      eventually(async () => expect(await machines.skein('network list')).not.toContain('mill-'));

    beforeAll(async () => {
      machines = await prepareMachines(stack(), path);
    });

    afterAll(() => machines.skein(resetDefaults));

    it('a service is reached after it has moved to another network, of Skein or of Docker', async () => {
      const networks = { default: documented, private: documented, local: {} };
      const fileWith = (network: string) => ({
        services: {
          app: { ...server, networks: Object.keys(networks) },
          db: { ...server, hostname: `in-${network}`, networks: [network] },
        },
        networks,
      });
      for (const network of Object.keys(networks)) {
        await compose('h1', fileWith(network), 'up -d');
        const ask = 'docker exec mill-app-1 timeout 2 wget -qO- http://db/hostname';
        await eventually(
          async () => expect(await machines.on('h1', ask)).toContain(`in-${network}`),
          10_000,
        );
      }
      await compose('h1', fileWith('local'), 'down');
      await untilDeleted();
    });

    it('one project on two hosts keeps its names, and doctor tells what its files no longer get', async () => {
      const fileWith = (options: object, web: object = {}) => ({
        services: { web: { ...server, ...web } },
        networks: { default: { ...documented, driver_opts: options } },
      });
      const ownFile = (
        host: string,
        labels: object = spread,
        options: object = { flows: 'true' },
      ) => fileWith(options, { environment: { HOST: host }, labels });
      for (const host of ['h1', 'h2'] as const) await compose(host, ownFile(host), 'up -d');
      await eventually(async () => {
        const listed = await machines.skein('endpoint list mill-default');
        expect(listed.match(/mill-web-1 +mill-default +h[12]/g)).toHaveLength(2);
        expect(await machines.skein('service list mill-default')).toMatch(
          /^SERVICE.*\nweb .* mill-web-1@h2\b.*\n$/i,
        );
        expect(await warnings()).toEqual([]);
      });
      for (const host of ['h1', 'h2'])
        expect(await machines.skein(`endpoint show mill-default mill-web-1@${host}`)).toMatch(
          new RegExp(`host:? +${host}`),
        );

      const labels = { ...spread, 'skein.differs-by-host': 'true' };
      await compose('h2', ownFile('h2'), 'down');
      await expect(
        compose('h2', ownFile('h2', labels, { flows: 'false' }), 'up -d'),
      ).rejects.toThrow('skein network update mill-default --no-flows');
      await compose('h2', ownFile('h2'), 'down');
      await compose('h2', ownFile('h2', labels, {}), 'up -d');
      await eventually(async () =>
        expect(await warnings()).toEqual([
          expect.stringMatching(/h2 no longer sets flows.*update mill-default --no-flows$/),
        ]),
      );
      await machines.skein('network update mill-default --no-flows');
      expect(await warnings()).toEqual([]);
      await Promise.all([compose('h1', fileWith({}), 'down'), compose('h2', fileWith({}), 'down')]);
      await eventually(() => machines.skein('network delete mill-default --yes'));
    });

    it('a host withdraws its backends before its engine stops', async () => {
      const file = {
        services: { web: { ...server, labels: spread } },
        networks: { default: documented },
      };
      for (const host of ['h1', 'h2'] as const) await compose(host, file, 'up -d');
      const ask = 'docker exec mill-web-1 nslookup -type=a tasks.web | grep -c "^Address: "';
      await eventually(async () => expect(await machines.on('h1', ask)).toBe('2\n'));
      await machines.skein(
        `agent withdraw --folder ${identityDir(stack().stack.cluster.record.dataDir, 'h2')}`,
      );
      expect(await machines.on('h1', ask)).toBe('1\n');
      expect(await machines.skein('service show mill-default web')).toMatch(/ h2 .* stopping/);
      await Promise.all([compose('h1', file, 'down'), compose('h2', file, 'down')]);
      await untilDeleted();
    });

    it('proxies get a container in the network namespace of another, under both names of its network', async () => {
      const docker = stack();
      await docker.network('proxied', '10.76.0.0/24', { discovery: true });
      await docker.run('h1', 'proxy', '--network', 'proxied');
      const file = {
        services: {
          vpn: { ...server, networks: { default: { link_local_ips: ['169.254.7.7'] } } },
          app: {
            ...server,
            command: 'sleep 1000',
            network_mode: 'service:vpn',
            labels: { route: 'app' },
          },
        },
        networks: { default: { ...documented, driver_opts: { net: 'proxied' } } },
      };
      await compose('h2', file, 'up -d');
      const socket = join(
        identityDir(docker.stack.cluster.record.dataDir, 'h1'),
        'discovery/docker.sock',
      );
      const proxy = new DockerClient(socket, path);
      const routed = () => proxy.run('ps', '--filter', 'label=route=app', '--format', '{{.Names}}');
      await eventually(async () => expect(await routed()).toBe('mill-app-1'), 5_000);
      const address = await docker.addressOf('h2', 'mill-vpn-1', 'mill_default');
      const format =
        '{{range $name, $n := .NetworkSettings.Networks}}{{$name}} {{$n.IPAddress}},{{end}}';
      expect(await proxy.run('container', 'inspect', '-f', format, 'mill-app-1')).toBe(
        `mill_default ${address},proxied ${address},`,
      );
      expect((await proxy.try('kill', '-s', 'HUP', 'proxy')).stderr).toContain(
        'pid: service:nginx',
      );
      expect(await docker.stack.skein('doctor')).toContain(
        'The option --link-local-ip of mill-vpn-1 on h2 has no effect',
      );
      await compose('h2', file, 'stop app');
      await eventually(async () => expect(await routed()).toBe(''), 5_000);
      await compose('h2', file, 'down');
      await docker.engines.h1.run('rm', '-f', 'proxy');
      await eventually(() => machines.skein('network delete proxied --yes'));
    });
  });
}
