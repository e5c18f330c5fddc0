// Containers stay connected while engines restart without stopping them, hosts reboot, and the underlay's MTU drops. Also tests networks
// with both address families. The tests build on each other.

import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { enginePaths, imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack, type HostId } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { restartBeside } from './live-restore';
import { chosenEngine } from './tested-engine';

const { path, major, lacking } = chosenEngine();

describeWherePossible(lacking ?? lackingForEngines(path), 'containers stay connected', () => {
  let docker: DockerStack;

  beforeAll(async () => {
    docker = await DockerStack.start(path);
    await docker.network('web', '10.84.0.0/24');
  });

  afterAll(() => docker?.stop());

  const control = () => docker.stack.cluster.control;
  const addressOf = (host: HostId, name: string) => docker.addressOf(host, name, 'web');
  const holders = async () => (await docker.addresses('web')).toSorted();

  it('on a network with both families, by address and by name', async () => {
    const subnets = [{ cidr: '10.85.0.0/24' }, { cidr: 'fd00:85::/64' }];
    await docker.network('both', '10.85.0.0/24', { subnets });
    const on = ['--network', 'both'];
    await docker.run('h1', 'b1', ...on);
    await docker.run('h2', 'b2', ...on);
    await docker.run('h3', 'b3', ...on, '--ip', '10.85.0.77', '--ip6', 'fd00:85::77');
    const six = '{{(index .NetworkSettings.Networks "both").GlobalIPv6Address}}';
    const second = await docker.engines.h2.run('inspect', '-f', six, 'b2');
    expect(second).toMatch(/^fd00:85::/);
    expect(await docker.engines.h3.run('inspect', '-f', six, 'b3')).toBe('fd00:85::77');
    for (const address of [second, 'fd00:85::77', '10.85.0.77']) {
      expect(await docker.unreached('h1', 'b1', address)).toEqual([]);
    }
    expect(await docker.unreached('h1', 'b1', 'b2')).toEqual([]);
    const held = (await docker.endpoints('both')).map(({ addresses }) => addresses.length);
    expect(held).toEqual([2, 2, 2]);
    const taken = await docker.tryRun('h1', 'b4', ...on, '--ip6', 'fd00:85::77');
    expect(taken.stderr).toContain('address_taken');
    await docker.engines.h1.run('rm', '-f', 'b1', 'b4');
    await docker.engines.h2.run('rm', '-f', 'b2');
    await docker.engines.h3.run('rm', '-f', 'b3');
    await eventually(async () => expect(await docker.addresses('both')).toEqual([]));
  });

  // Older engines need an IPv4 subnet for each network.
  if ((major ?? 0) >= 28)
    it('on a network with IPv6 only, by address and by name', async () => {
      await docker.network('six', 'fd00:86::/64');
      await docker.run('h1', 's1', '--network', 'six');
      await docker.run('h2', 's2', '--network', 'six');
      const six = '{{(index .NetworkSettings.Networks "six").GlobalIPv6Address}}';
      const second = await docker.engines.h2.run('inspect', '-f', six, 's2');
      expect(second).toMatch(/^fd00:86::/);
      expect(await docker.unreached('h1', 's1', second)).toEqual([]);
      expect(await docker.unreached('h1', 's1', 's2')).toEqual([]);
      const held = (await docker.endpoints('six')).map(({ addresses }) => addresses.length);
      expect(held).toEqual([1, 1]);
      await docker.engines.h1.run('rm', '-f', 's1');
      await docker.engines.h2.run('rm', '-f', 's2');
      await eventually(async () => expect(await docker.addresses('six')).toEqual([]));
    });

  it('when an engine restarts without stopping them; their addresses are released when they end', async () => {
    const { settings } = enginePaths(docker.stack.cluster.record.dataDir, 'h2');
    const known = JSON.parse(readFileSync(settings, 'utf8')) as object;
    await control().call('stop', { process: 'engine-h2' });
    writeFileSync(settings, JSON.stringify({ ...known, 'live-restore': true }));
    await control().call('start', { process: 'engine-h2' });
    await docker.run('h1', 'one', '--network', 'web');
    await docker.run('h2', 'two', '--network', 'web');
    const [one, two] = [await addressOf('h1', 'one'), await addressOf('h2', 'two')];
    expect(await docker.unreached('h1', 'one', two)).toEqual([]);
    const pid = await docker.engines.h2.run('inspect', '-f', '{{.State.Pid}}', 'two');
    await control().call('kill', { process: 'engine-h2' });
    expect(await docker.unreached('h1', 'one', two)).toEqual([]);
    await restartBeside(docker, 'h2', pid);
    expect(await docker.engines.h2.run('inspect', '-f', '{{.State.Running}}', 'two')).toBe('true');
    expect(await addressOf('h2', 'two')).toBe(two);
    expect(await docker.unreached('h2', 'two', one)).toEqual([]);
    expect(await holders()).toEqual([one, two].toSorted());
    // Nobody else gets the address of a running container, and the engine still releases it later.
    const taken = await docker.tryRun('h3', 'rival', '--network', 'web', '--ip', two);
    expect(taken.stderr).toContain('address_taken');
    await docker.engines.h3.run('rm', '-f', 'rival');
    await docker.engines.h2.run('rm', '-f', 'two');
    await eventually(async () =>
      expect((await holders()).filter((held) => held !== one)).toEqual([]),
    );
  });

  it('when a host reboots: its old addresses are free, and its containers can be reached after they start again', async () => {
    await docker.run('h3', 'three', '--network', 'web');
    const before = await addressOf('h3', 'three');
    expect(await docker.unreached('h1', 'one', before)).toEqual([]);
    await control().call('kill', { process: 'engine-h3' });
    await control().call('rebootHost', { host: 'h3' });
    await control().call('start', { process: 'agent-h3' });
    await eventually(
      async () =>
        expect(
          (await docker.endpoints('web')).filter(({ host }) => host === 'h3').map(({ id }) => id),
        ).toEqual([]),
      60_000,
    );
    // Only the host can give up a kept address, and it needs its share for that.
    await eventually(async () => {
      const { body } = await docker.stack.call('GET', '/v1/hosts/h3');
      expect(body.state).toBe('up');
      expect(body.programmed).toBeGreaterThanOrEqual(body.revision);
    });
    await docker.run('h1', 'heir', '--network', 'web', '--ip', before);
    await control().call('start', { process: 'engine-h3' });
    await docker.engines.h3.run('start', 'three');
    const after = await addressOf('h3', 'three');
    expect(after).not.toBe(before);
    expect(await docker.unreached('h1', 'one', after)).toEqual([]);
    expect(await docker.unreached('h3', 'three', before)).toEqual([]);
    const one = await addressOf('h1', 'one');
    expect(await holders()).toEqual([one, before, after].toSorted());
  });

  it('when the underlay’s MTU drops: the interfaces of running containers are adjusted', async () => {
    const mtuIn = async (host: HostId, name: string) => {
      const file = '/sys/class/net/eth0/mtu';
      return Number(await docker.engines[host].run('exec', name, 'cat', file));
    };
    expect(await mtuIn('h1', 'one')).toBe(1450);
    // Packets that are too large are dropped without an ICMP message.
    const lossy = [
      'table inet lossy {',
      '  chain input { type filter hook input priority 0; udp dport 4789 meta length > 1400 drop; }',
      '}',
    ].join('\n');
    const argv = ['nft', lossy];
    expect((await control().call('run', { netns: 'host-h3', argv })).code).toBe(0);
    await eventually(async () => {
      const found = [await mtuIn('h1', 'one'), await mtuIn('h3', 'three')];
      expect(found.filter((mtu) => mtu > 1350).map(String)).toEqual([]);
    }, 100_000);
    const three = await addressOf('h3', 'three');
    const full = ['exec', 'one', 'ping', '-c', '2', '-W', '2', '-s', '1300', three];
    expect((await docker.engines.h1.try(...full)).code).toBe(0);
  });

  it('when a machine boots before the managers: a container gets its fixed address again', async () => {
    const always = ['--restart', 'always', '--ip', '10.84.0.33'];
    await docker.run('h3', 'kept', '--network', 'web', ...always);
    await eventually(async () => expect(await docker.allEndpoints()).toContain('kept@h3 in web'));
    await control().call('kill', { process: 'nats' });
    await control().call('kill', { process: 'engine-h3' });
    await control().call('rebootHost', { host: 'h3' });
    const agent = control().call('start', { process: 'agent-h3' });
    await control().call('start', { process: 'engine-h3' });
    await docker.engines.h3.run('run', '--rm', '--network', 'none', imageName, 'true');
    expect(await docker.unreached('h1', 'one', '10.84.0.33')).toEqual([]);
    await control().call('start', { process: 'nats' });
    await agent;
  });
});
