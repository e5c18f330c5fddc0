// Tests what people do with Docker on three separate engines with networks of the cluster: containers on several hosts, and requests that
// must be refused. The tests share one cluster and build on each other.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, type HostId } from '@skein/harness';
import { eventually, lastingProblems } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';
import { describeBridgeComparison } from './bridge/comparison';
import { describeSeededChanges } from './changed-projects';
import { whyKept } from './kept-network';
import { leaveOutGatewayBridge, limitWayOut, openInternet } from './outside';
import { keepAddressesOfDocker } from './restarts';
import { chosenEngine } from './tested-engine';
import { capture } from './wire';
import { describeClusterMembers } from './cluster-members';

const web = '10.80.0.0/24';

const { path, major, ...engine } = chosenEngine();
const lacking = engine.lacking ?? lackingForEngines(path, ['docker-compose', 'tcpdump']);

describeWherePossible(lacking, 'Docker on three hosts', () => {
  let docker: DockerStack;
  let vni: number;

  beforeAll(async () => {
    docker = await DockerStack.start(path, { managers: 1 });
    ({ vni } = await docker.network('web', web));
  });

  afterAll(() => docker?.stop());

  const on = (...more: string[]) => ['--network', 'web', ...more];
  const gone = (address: string) =>
    lastingProblems(async () => {
      const held = await docker.addresses('web');
      return held.includes(address) ? [`${address} still has an endpoint`] : [];
    });

  if (major !== null)
    it('the engines have the expected release', async () => {
      for (const engine of Object.values(docker.engines)) {
        const version = await engine.run('version', '-f', '{{.Server.Version}}');
        expect(version).toMatch(new RegExp(`^${major}\\.`));
      }
    });

  it('containers on two hosts reach each other', async () => {
    await docker.run('h1', 'one', ...on());
    await docker.run('h2', 'two', ...on());
    const one = await docker.addressOf('h1', 'one', 'web');
    const two = await docker.addressOf('h2', 'two', 'web');
    expect(one).toMatch(/^10\.80\.0\.\d+$/);
    expect(two).not.toBe(one);
    expect(await docker.unreached('h1', 'one', two)).toEqual([]);
    expect(await docker.unreached('h2', 'two', one)).toEqual([]);
    expect((await docker.addresses('web')).toSorted()).toEqual([one, two].toSorted());
  });

  it('all engines have a network when `skein network create` returns, or it names the host', async () => {
    const { record, token } = docker.stack.cluster;
    const env = { ...process.env, SKEIN_URL: record.url, SKEIN_TOKEN: token };
    const skein = (line: string) =>
      promisify(execFile)(join(home, 'skein'), line.split(' '), { env });
    expect((await skein('network create prompt')).stderr).not.toContain('warning');
    const engines = Object.values(docker.engines);
    await Promise.all(engines.map((engine) => engine.run('network', 'inspect', 'prompt')));
    await docker.engines.h2.run('network', 'create', 'taken');
    const { stderr } = await skein('network create taken --wait 3000');
    expect(stderr).toMatch(/h2 has not confirmed the network: Docker lacks the network taken: /);
    for (const name of ['prompt', 'taken'])
      await docker.stack.call('DELETE', `/v1/networks/${name}`);
    await docker.engines.h2.run('network', 'rm', 'taken');
  });

  it('a container that restarts keeps its address while that is free', () =>
    keepAddressesOfDocker(docker));

  it('a container starts only when the other hosts of its network can reach it', async () => {
    const { control } = docker.stack.cluster;
    const two = await docker.addressOf('h2', 'two', 'web');
    const isUp = async () => (await docker.stack.call('GET', '/v1/hosts/h2')).body.state === 'up';
    const held = (await docker.addresses('web')).length;
    const isReady = async () =>
      (await isUp()) && (await docker.addresses('web')).length === held ? [] : ['not yet'];
    // On a slow machine the host may be declared down before the check. Then nobody waits for it, and the check is repeated.
    for (let isSeen = false; !isSeen;) {
      await docker.engines.h1.try('rm', '-f', 'early');
      await eventually(async () => expect(await isReady()).toEqual([]));
      await control.call('signal', { process: 'agent-h2', signal: 'SIGSTOP' });
      let isRunning = false;
      const running = docker.run('h1', 'early', ...on()).then(() => (isRunning = true));
      try {
        const isHeld = async () =>
          (await docker.addresses('web')).length > held ? [] : ['not yet'];
        await eventually(async () => expect(await isHeld()).toEqual([]));
        // Several times as long as an engine needs from here to the start of the container's process.
        await delay(800);
        const ranEarly = isRunning;
        isSeen = await isUp();
        expect(isSeen && ranEarly).toBe(false);
      } finally {
        await control.call('signal', { process: 'agent-h2', signal: 'SIGCONT' });
      }
      await running;
    }
    const first = await docker.engines.h1.try('exec', 'early', 'ping', '-c', '1', '-W', '1', two);
    expect(first).toMatchObject({ code: 0 });
    await docker.engines.h1.run('rm', '-f', 'early');
  });

  it('packets with the network’s VNI pass only between the two hosts, not to the third', async () => {
    const two = await docker.addressOf('h2', 'two', 'web');
    const ping = ['exec', 'one', 'ping', '-c', '5', '-i', '0.2', '-W', '2', two];
    const seen = await capture(docker, ['h2', 'h3'], async () => {
      await docker.engines.h1.run(...ping);
    });
    expect(seen.h2.vnis).toEqual([vni]);
    expect(seen.h2.packets).toBeGreaterThan(1);
    expect(seen.h3).toEqual({ vnis: [], packets: 0 });
  });

  it('a stopped container releases its address, and can be reached again after its start', async () => {
    const before = await docker.addressOf('h2', 'two', 'web');
    await docker.engines.h2.run('stop', '-t', '2', 'two');
    expect(await gone(before)).toEqual([]);
    await docker.engines.h2.run('start', 'two');
    const after = await docker.addressOf('h2', 'two', 'web');
    expect(await docker.unreached('h1', 'one', after)).toEqual([]);
  });

  it('a running container can be connected and disconnected', async () => {
    await docker.run('h3', 'three');
    await docker.engines.h3.run('network', 'connect', 'web', 'three');
    const three = await docker.addressOf('h3', 'three', 'web');
    expect(await docker.unreached('h1', 'one', three)).toEqual([]);
    await docker.engines.h3.run('network', 'disconnect', 'web', 'three');
    expect(await gone(three)).toEqual([]);
    await docker.engines.h3.run('rm', '-f', 'three');
  });

  it('a requested address and MAC are assigned once, and refused on another host', async () => {
    const wished = ['--ip', '10.80.0.77', '--mac-address', '02:42:0a:50:00:4d'];
    await docker.run('h3', 'wished', ...on(...wished));
    const shown = await docker.engines.h3.run('exec', 'wished', 'ip', 'addr', 'show', 'eth0');
    expect(shown).toContain('10.80.0.77/24');
    expect(shown).toContain('02:42:0a:50:00:4d');
    expect(await docker.unreached('h1', 'one', '10.80.0.77')).toEqual([]);
    const second = await docker.tryRun('h1', 'second', ...on('--ip', '10.80.0.77'));
    expect(second.code).not.toBe(0);
    expect(second.stderr).toContain('address_taken');
    const sameMac = await docker.tryRun('h1', 'same-mac', ...on(...wished.slice(2)));
    expect(sameMac.stderr).toContain('mac_taken');
    const sameHost = await docker.tryRun('h3', 'same-host', ...on(...wished.slice(2)));
    expect(sameHost.stderr).toContain('mac_taken');
    await docker.engines.h3.run('rm', '-f', 'same-host');
    expect(await docker.unreached('h1', 'one', '10.80.0.77')).toEqual([]);
    await docker.engines.h1.try('rm', '-f', 'second', 'same-mac');
    await docker.engines.h3.run('rm', '-f', 'wished');
    expect(await gone('10.80.0.77')).toEqual([]);
  });

  it('a published port works on the host, and the container is still on the network', async () => {
    const server = ['httpd', '-f', '-p', '80', '-h', '/etc'];
    const published = ['-p', '8088:80', ...on(), imageName];
    await docker.engines.h2.run('run', '-d', '--init', '--name', 'shown', ...published, ...server);
    const shown = await docker.addressOf('h2', 'shown', 'web');
    expect(await docker.unreached('h1', 'one', shown)).toEqual([]);
    const { body: host } = await docker.stack.call('GET', '/v1/hosts/h2');
    const fetch = (at: string) => ['busybox', 'wget', '-q', '-O', '-', `http://${at}/hostname`];
    const own = await docker.engines.h2.run('exec', 'shown', 'cat', '/etc/hostname');
    const argv = fetch(`${host.vtep}:8088`);
    const answered = await docker.stack.cluster.control.call('run', { netns: 'host-h1', argv });
    expect([answered.code, answered.stdout.trim()]).toEqual([0, own]);
    expect(await docker.engines.h1.run('exec', 'one', ...fetch(shown).slice(1))).toBe(own);
    await docker.engines.h2.run('rm', '-f', 'shown');
    expect(await gone(shown)).toEqual([]);
  });

  // Since Docker 25 one run can name several networks, each with its own options.
  if ((major ?? 0) >= 25)
    it('a container with two networks has the requested address and MAC on each', async () => {
      await docker.network('more', '10.83.0.0/24');
      const web = 'name=web,ip=10.80.0.90,mac-address=02:42:0a:50:00:5a,alias=both';
      const more = 'name=more,ip=10.83.0.90,mac-address=02:42:0a:53:00:5a';
      await docker.run('h3', 'many', '--network', web, '--network', more);
      await docker.run('h1', 'other', '--network', 'more');
      const shown = await docker.engines.h3.run('exec', 'many', 'ip', 'addr');
      for (const each of [
        '10.80.0.90/24',
        '02:42:0a:50:00:5a',
        '10.83.0.90/24',
        '02:42:0a:53:00:5a',
      ])
        expect(shown).toContain(each);
      expect(await docker.unreached('h1', 'one', '10.80.0.90')).toEqual([]);
      expect(await docker.unreached('h1', 'one', 'both')).toEqual([]);
      expect(await docker.unreached('h1', 'other', '10.83.0.90')).toEqual([]);
      await docker.engines.h3.run('rm', '-f', 'many');
      await docker.engines.h1.run('rm', '-f', 'other');
      expect(await gone('10.80.0.90')).toEqual([]);
    });

  it('a network namespace and containers of Compose share a network', async () => {
    const { netns } = await docker.stack.cluster.control.call('addContainer', { name: 'plain' });
    const made = await docker.stack.call('POST', '/v1/networks/web/endpoints', {
      host: 'h3',
      name: 'plain',
      sandbox: { netns },
    });
    expect(made.status).toBe(201);
    const plain = String(made.body.addresses[0]).split('/')[0] ?? '';
    expect(await docker.unreached('h1', 'one', plain)).toEqual([]);
    const folder = mkdtempSync(join(tmpdir(), 'skein-compose-'));
    const service = { image: imageName, command: 'sleep 86400', init: true, networks: ['web'] };
    const file = {
      version: '3.7',
      services: { app: service },
      networks: { web: { external: true } },
    };
    writeFileSync(join(folder, 'docker-compose.yml'), JSON.stringify(file));
    try {
      const up = await docker.engines.h2.compose(folder, '-p', 'shop', 'up', '-d');
      expect([up.code, up.stderr]).toEqual([0, expect.anything()]);
      // Compose 1 writes shop_app_1, Compose 2 shop-app-1.
      const container = await docker.engines.h2.run('ps', '-q', '--filter', 'name=shop.app.1');
      const app = await docker.addressOf('h2', container, 'web');
      expect(await docker.unreached('h1', 'one', app)).toEqual([]);
      const ping = ['ping', '-c', '1', '-W', '2', app];
      const from = await docker.stack.cluster.control.call('run', {
        container: 'plain',
        argv: ping,
      });
      expect(from.code).toBe(0);
      expect((await docker.engines.h2.compose(folder, '-p', 'shop', 'down', '-t', '2')).code).toBe(
        0,
      );
      expect(await gone(app)).toEqual([]);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
    await docker.stack.call('DELETE', '/v1/networks/web/endpoints/plain');
  });

  describeSeededChanges(() => docker, path);
  describeBridgeComparison(() => docker);
  describeClusterMembers(() => docker);

  it('an internal network has no default route, and a network that is not attachable refuses containers', async () => {
    await docker.network('vault', '10.81.0.0/24', { internal: true });
    await docker.run('h1', 'kept-in', '--network', 'vault');
    const routes = await docker.engines.h1.run('exec', 'kept-in', 'ip', 'route');
    expect(routes).toContain('10.81.0.0/24');
    expect(routes).not.toContain('default');
    await docker.engines.h1.run('rm', '-f', 'kept-in');
    await docker.network('closed', '10.82.0.0/24', { attachable: false });
    const made = await docker.object('h1', 'closed', '10.82.0.0/24');
    const ran = await docker.tryRun('h1', 'outside', '--network', 'closed');
    expect(made.stderr).toContain('network_not_found');
    expect([made.code, ran.code]).not.toContain(0);
    expect(await docker.addresses('closed')).toEqual([]);
    await docker.engines.h1.try('rm', '-f', 'outside');
  });

  it('a network that is declared in one engine is available in all', async () => {
    const { h1, h2, h3 } = docker.engines;
    const create = ['network', 'create', '-d', 'skein', '-o', 'skein.network=declared'];
    await h2.run(...create, '--subnet', '10.79.0.0/24', 'declared');
    await docker.hasObjects('declared');
    await docker.run('h1', 'd1', '--network', 'declared');
    await docker.run('h3', 'd3', '--network', 'declared');
    expect(await docker.unreached('h1', 'd1', 'd3')).toEqual([]);
    const refused = await h3.try(...create, '--subnet', '10.78.0.0/24', 'differs');
    expect(refused.stderr).toContain('network_differs');
    await h1.run('rm', '-f', 'd1');
    await h3.run('rm', '-f', 'd3');
    await eventually(async () => expect(await docker.addresses('declared')).toEqual([]), 15_000);
  });

  it('containers get addresses from the given range of a subnet, unless they request one', async () => {
    const { h3 } = docker.engines;
    const plugin = [
      '-d',
      'skein',
      '--ipam-driver',
      'skein',
      '-o',
      'net=web',
      '--ipam-opt',
      'net=web',
    ];
    const create = ['network', 'create', ...plugin, '--subnet', web];
    await h3.run(...create, '--ip-range', '10.80.0.208/28', 'part');
    await docker.run('h3', 'r1', '--network', 'part');
    await docker.run('h3', 'r2', '--network', 'part', '--ip', '10.80.0.99');
    const format = '{{.NetworkSettings.Networks.part.IPAddress}}';
    const given = (await h3.run('inspect', '-f', format, 'r1', 'r2')).split('\n');
    expect(given).toEqual(['10.80.0.208', '10.80.0.99']);
    expect(await docker.unreached('h1', 'one', '10.80.0.208')).toEqual([]);
    const useless = await h3.try(...create, '-o', 'parent', 'other');
    expect(useless.stderr).toContain('unsupported option -o parent');
    await h3.run('rm', '-f', 'r1', 'r2');
    await h3.run('network', 'rm', 'part');
  });

  it('containers keep their connections while the agent is dead, and new ones start after its restart', async () => {
    const { control } = docker.stack.cluster;
    const two = await docker.addressOf('h2', 'two', 'web');
    await control.call('kill', { process: 'agent-h1' });
    expect(await docker.unreached('h1', 'one', two)).toEqual([]);
    await control.call('start', { process: 'agent-h1' });
    await docker.run('h1', 'after-agent', ...on());
    expect(await docker.unreached('h1', 'after-agent', two)).toEqual([]);
    await docker.engines.h1.run('rm', '-f', 'after-agent');
  });

  it('an engine that is killed and restarted releases its old addresses, and works again', async () => {
    const { control } = docker.stack.cluster;
    const lost = await docker.addressOf('h2', 'two', 'web');
    await control.call('kill', { process: 'engine-h2' });
    await control.call('start', { process: 'engine-h2' });
    expect(await gone(lost)).toEqual([]);
    await docker.engines.h2.run('start', 'two');
    const two = await docker.addressOf('h2', 'two', 'web');
    expect(await docker.unreached('h1', 'one', two)).toEqual([]);
  });

  it('no endpoint is left after all containers are removed, and the network can be deleted', async () => {
    await Promise.all(
      (['h1', 'h2', 'h3'] as HostId[]).map(async (host) => {
        const all = await docker.engines[host].run('ps', '-aq');
        // One at a time: an engine can miscount the endpoints that it removes at once (moby#42119).
        for (const id of all.split('\n').filter(Boolean))
          await docker.engines[host].run('rm', '-f', id);
      }),
    );
    // What could not be released at once is released half a minute later, when the agents check for it.
    await eventually(async () => expect(await docker.addresses('web')).toEqual([]), 150_000);
    const prefixed = async () => {
      const { names } = await docker.stack.cluster.control.call('netnsList', {});
      return names.filter((name) => name.startsWith('sk-'));
    };
    // The endpoints tell why a namespace is left.
    const left = async () => [...(await prefixed()), ...(await docker.allEndpoints())];
    await eventually(async () => expect(await left()).toEqual([]));
    expect((await docker.stack.call('DELETE', '/v1/networks/web')).status).toBe(200);
    const kept = await lastingProblems(async () => {
      const hosts = Object.entries(docker.engines).map(async ([host, engine]) => {
        const names = await engine.run('network', 'ls', '--format', '{{.Name}}');
        return names.split('\n').includes('web') ? [host] : [];
      });
      return (await Promise.all(hosts)).flat();
    }, 15_000);
    const reasons = await Promise.all(kept.map((host) => whyKept(docker, host as HostId, 'web')));
    expect(reasons).toEqual([]);
  });

  it('containers of an outbound network need no bridge of Docker, except to publish ports', async () => {
    await openInternet(docker);
    await leaveOutGatewayBridge(docker);
  });

  it('under deny, containers with and without -p reach only the domains of their rules', () =>
    limitWayOut(docker));
});
