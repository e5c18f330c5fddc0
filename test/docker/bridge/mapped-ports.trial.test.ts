// A container with `-p` in a confined network, seen from the inside, beside one on Docker's own
// bridge. The tests share one host and build on each other.

import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { enginePaths } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../../support/where-possible';
import { restartBeside } from '../live-restore';
import { chosenEngine } from '../tested-engine';
import { host, Inside, internet, type Facts } from './inside';

const { path, major, ...engine } = chosenEngine();
const confined = { outbound: true, confined: true };

describeWherePossible(engine.lacking ?? lackingForEngines(path), 'a container with -p', () => {
  let docker: DockerStack;
  let inside: Inside;
  let onBridge: Facts;
  const control = () => docker.stack.cluster.control;
  const run = (...args: string[]) => inside.engine.run(...args);
  const toInternet = [`tcp ${internet.ipv4} 80`, `udp ${internet.ipv4} 80`];

  const expectLikeBridge = async (name = 'app', network = 'shop'): Promise<void> =>
    expect(await inside.observe(name, network)).toEqual(onBridge);
  const dualStack = (name: string, number: number) =>
    docker.network(name, '', {
      subnets: [{ cidr: `10.84.${number}.0/24` }, { cidr: `fd00:84:${number}::/64` }],
      ...confined,
    });

  beforeAll(async () => {
    docker = await DockerStack.start(path);
    inside = new Inside(control(), docker.engines.h2, docker.stack.dataDir);
    await Promise.all([inside.openInternet(), dualStack('shop', 1), dualStack('a-first', 2)]);
    await docker.network('taken', '172.18.0.0/16', confined);
    await run(
      'network',
      'create',
      '--subnet=172.30.0.0/24',
      '--ipv6',
      '--subnet=fd00:30::/64',
      'plain',
    );
    await inside.start('control', 'plain');
    onBridge = await inside.observe('control', 'plain');
  });

  afterAll(() => docker?.stop());

  it('starts in a network with the subnet that Docker would give to its bridge', async () => {
    await inside.start('first', 'taken');
    const [answer] = await inside.ask('internet', `tcp ${host.ipv4} ${inside.portOf('first')}`);
    expect(answer).toMatch(/^172\.18\.0\.\d+ from /);
    await inside.remove('first');
  });

  it('has the default route, the source and the mapped ports at its own address', async () => {
    // Two containers that both fail would not differ.
    expect(new Set(Object.values(onBridge))).toEqual(
      new Set(['own', 'own from the client', 'answered']),
    );
    await inside.start('app', 'shop');
    await expectLikeBridge();
    expect(await run('port', 'app', '80/tcp')).toContain(`0.0.0.0:${inside.portOf('app')}`);
  });

  it('sends everything as a container without -p does', async () => {
    await inside.startWithoutPorts('twin', 'shop');
    const bridgeAddress = await run(
      'network',
      'inspect',
      '-f',
      '{{(index .IPAM.Config 0).Subnet}}',
      'docker_gwbridge',
    );
    const addresses = [internet.ipv4, internet.ipv6, bridgeAddress.replace(/0\/\d+$/, '1')];
    const gateways = addresses
      .map((each) => `ip route get ${each} | grep -o 'via [^ ]*'`)
      .join('\n');
    expect(await inside.sh('app', gateways)).toBe(await inside.sh('twin', gateways));
    expect(await inside.ask('app', ...toInternet, `tcp ${internet.ipv6} 80`)).toEqual([
      `${internet.ipv4} from ${host.ipv4}`,
      'answered',
      `${internet.ipv6} from ${host.ipv6}`,
    ]);
    await inside.remove('twin');
  });

  it('answers with a strict check of the reverse path, and after a flush of its firewall', async () => {
    const strict = ['all', 'default'].map((name) => `--sysctl=net.ipv4.conf.${name}.rp_filter=1`);
    await inside.start('strict', 'shop', ...strict);
    await expectLikeBridge('strict');
    await inside.sh('strict', 'nft flush ruleset');
    await eventually(() => expectLikeBridge('strict'));
    await inside.remove('strict');
  });

  it('follows the first network when others are connected and disconnected', async () => {
    await run('network', 'connect', 'a-first', 'app');
    await eventually(async () =>
      expect(Object.values(await inside.routing('app', 'a-first'))).toEqual(Array(4).fill('own')),
    );
    await run('network', 'disconnect', 'a-first', 'app');
    await expectLikeBridge();
    // Docker moves the ports to its own network, and then gives the container a new link.
    await run('network', 'connect', 'plain', 'app');
    const [answer] = await inside.ask('internet', `tcp ${host.ipv4} ${inside.portOf('app')}`);
    expect(answer).toMatch(/^172\.30\.0\.\d+ from /);
    await run('network', 'disconnect', 'plain', 'app');
    await eventually(expectLikeBridge);
  });

  if ((major ?? 0) >= 28)
    it('takes the network with the higher gw_priority from its first instruction', async () => {
      const networks = ['--network=a-first', '--network=name=shop,gw-priority=1'];
      const routes = await run('run', '--rm', '-p=80', ...networks, imageName, 'ip', 'route');
      expect(routes.match(/^default via \S+/gm)).toEqual(['default via 10.84.1.1']);
    });

  it('leaves the routes of a VPN client alone, and answers at its ports beside them', async () => {
    await inside.start('vpn', 'shop');
    // As wg-quick does, with an exception for the LAN and no other way out.
    await inside.sh(
      'vpn',
      `ip tuntap add tun0 mode tun; ip addr add 10.200.0.2/32 dev tun0; ip link set tun0 up
      ip route add 192.0.2.0/24 via $(ip route show default | awk '{ print $3 }')
      ip route add default dev tun0 table 51820
      ip rule add not fwmark 51820 table 51820
      ip rule add table main suppress_prefixlength 0
      ip route del default`,
    );
    const state = 'ip route; ip route show table 51820; ip rule | grep -v fwmark.0x1000';
    const before = await inside.sh('vpn', state);
    const ports = ['tcp', 'udp'].map((each) => `${each} ${host.ipv4} ${inside.portOf('vpn')}`);
    const expectAnswers = async (): Promise<void> =>
      expect(await inside.ask('internet', ...ports)).toEqual([
        expect.stringMatching(/^10\.84\.1\./),
        'answered',
      ]);
    await eventually(expectAnswers);
    await control().call('kill', { process: 'agent-h2' });
    await control().call('start', { process: 'agent-h2' });
    await docker.stack.skein('network update shop --flows');
    await expectAnswers();
    expect(await inside.sh('vpn', state)).toBe(before);
    expect(await inside.sh('vpn', 'ip route get 198.51.100.1')).toContain('dev tun0');
    await inside.remove('vpn');
  });

  it('changes by one command while it runs, and keeps its connections', async () => {
    await docker.stack.skein('network update shop --no-confined');
    const unconfined = await inside.routing('app', 'shop');
    expect(unconfined['default route of IPv4']).toMatch(/^172\./);
    expect(await inside.sh('app', 'ip rule; ip route show table all; nft list tables')).not.toMatch(
      /fwmark|table 8\d|skein-mapped/,
    );
    const mapped = `${host.ipv4} ${inside.portOf('app')}`;
    const [outbound, inbound, datagrams] = await Promise.all([
      inside.keepAsking('app', `tcp ${internet.ipv4} 80`),
      inside.keepAsking('internet', `tcp ${mapped}`),
      inside.keepAsking('internet', `udp ${mapped}`),
    ]);
    const untilAnswered = async (): Promise<void> => {
      const counts = [outbound, inbound, datagrams].map((answers) => answers().length);
      await eventually(async () => {
        for (const [at, answers] of [outbound, inbound, datagrams].entries())
          expect(answers().length).toBeGreaterThan((counts[at] ?? 0) + 5);
      });
    };
    await untilAnswered();
    await docker.stack.skein('network update shop --confined');
    await expectLikeBridge();
    await untilAnswered();
    expect([new Set(outbound()).size, new Set(inbound()).size]).toEqual([1, 1]);
    expect(datagrams().slice(-3)).toEqual(Array(3).fill('answered'));
  });

  it('stays closed under deny when it gets a new link while the agent is frozen', async () => {
    await docker.stack.skein('network update shop --policy deny');
    await expectLikeBridge();
    await control().call('signal', { process: 'agent-h2', signal: 'SIGSTOP' });
    try {
      await run('network', 'connect', 'plain', 'app');
      await run('network', 'disconnect', 'plain', 'app');
      expect(await inside.sh('app', `ip route get ${internet.ipv4}`)).toContain('via 172.');
      expect(await inside.ask('app', ...toInternet)).toEqual(['no answer', 'no answer']);
    } finally {
      await control().call('signal', { process: 'agent-h2', signal: 'SIGCONT' });
    }
    await eventually(expectLikeBridge);
    await eventually(() => docker.stack.skein('network update shop --policy allow'));
    await expectLikeBridge();
    await inside.remove('app');
  });

  it('has its TCP ports at its own address in a network without outbound traffic', async () => {
    await docker.network('inward', '10.84.3.0/24', { confined: true });
    await inside.start('db', 'inward');
    const [own] = await inside.addressesOf('db', 'inward');
    const port = inside.portOf('db');
    const targets = [`tcp ${host.ipv4} ${port + 1}`, `udp ${host.ipv4} ${port}`];
    expect(await inside.ask('internet', ...targets)).toEqual([
      `${own} from ${internet.ipv4}`,
      'answered',
    ]);
    await inside.remove('db', 'control');
  });

  it("reaches the mapped ports of others without Docker's proxy, also after a live restore", async () => {
    const settings = JSON.stringify({ 'userland-proxy': false, 'live-restore': true });
    await control().call('stop', { process: 'engine-h2' });
    writeFileSync(enginePaths(docker.stack.dataDir, 'h2').settings, settings);
    await control().call('start', { process: 'engine-h2' });
    await Promise.all(['one', 'two'].map((name) => inside.start(name, 'shop')));
    const expectReached = async (): Promise<void> => {
      const targets = ['one', 'two'].map((name) => `tcp ${host.ipv4} ${inside.portOf(name)}`);
      const own = await Promise.all(['one', 'two'].map((name) => inside.addressesOf(name, 'shop')));
      const answers = await inside.ask('one', ...targets);
      expect(answers.map((text) => text.split(' ')[0])).toEqual(own.map(([ipv4]) => ipv4));
      expect(Object.values(await inside.routing('one', 'shop'))).toEqual(Array(4).fill('own'));
    };
    await expectReached();
    const pid = await run('inspect', '-f', '{{.State.Pid}}', 'one');
    await control().call('kill', { process: 'engine-h2' });
    await restartBeside(docker, 'h2', pid);
    await expectReached();
    await run('network', 'connect', 'plain', 'one');
    await run('network', 'disconnect', 'plain', 'one');
    await eventually(expectReached);
  });
});
