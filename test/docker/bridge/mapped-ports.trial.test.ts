// A container with `-p` in a confined network, seen from the inside, beside one on Docker's own
// bridge. The tests share one host and build on each other.

import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { enginePaths, imageName, lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../../support/where-possible';
import { restartBeside } from '../live-restore';
import { chosenEngine } from '../tested-engine';
import { host, Inside, internet, type Facts } from './inside';

const { path, major, ...engine } = chosenEngine();
const confined = { outbound: true, confined: true };
/** What hardening guides set. A new namespace may copy them from the host. */
const hardening = ['all', 'default'].flatMap((devices) =>
  ['rp_filter=1', 'arp_ignore=2', 'arp_announce=2', 'arp_filter=1', 'accept_redirects=0'].map(
    (setting) => `net.ipv4.conf.${devices}.${setting}`,
  ),
);

describeWherePossible(engine.lacking ?? lackingForEngines(path), 'a container with -p', () => {
  let docker: DockerStack;
  let inside: Inside;
  let onBridge: Facts;
  const control = () => docker.stack.cluster.control;
  const run = (...args: string[]) => inside.engine.run(...args);
  const toInternet = [`tcp ${internet.ipv4} 80`, `udp ${internet.ipv4} 80`];

  const expectLikeBridge = async (name = 'app', network = 'shop'): Promise<void> =>
    expect(await inside.observe(name, network)).toEqual(onBridge);
  const warnings = async (): Promise<string> =>
    (await docker.stack.skein('doctor')).replace(/\s+/g, ' ');
  const dualStack = (name: string, number: number) =>
    docker.network(name, '', {
      subnets: [{ cidr: `10.84.${number}.0/24` }, { cidr: `fd00:84:${number}::/64` }],
      ...confined,
    });

  beforeAll(async () => {
    docker = await DockerStack.start(path);
    inside = new Inside(control(), docker.engines.h2, docker.stack.dataDir);
    await inside.sh('host', `sysctl -w ${hardening.join(' ')}`);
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
    expect(new Set(Object.values(await inside.arrivals('control', 'plain')))).toEqual(
      new Set(['own', 'own from the client', 'own from the gateway', 'answered']),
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

  it("answers with hardened settings, behind a VPN's firewall, and after a flush of it", async () => {
    await inside.start('strict', 'shop', ...hardening.map((setting) => `--sysctl=${setting}`));
    await inside.admitOwnSubnets('strict');
    await expectLikeBridge('strict');
    await inside.sh('strict', 'nft flush ruleset');
    await expectLikeBridge('strict');
    await inside.remove('strict');
  });

  it.each(['plain', 'shop'])('has no way out of %s when its tunnel has ended', async (network) => {
    await inside.start('tunnel', network, '--sysctl=net.ipv6.conf.default.disable_ipv6=0');
    const defaults = 'ip route show default; ip -6 route show default';
    await inside.sh(
      'tunnel',
      `ip tuntap add tun0 mode tun; ip link set tun0 up
      ip route replace default dev tun0; ip -6 route replace default dev tun0`,
    );
    await eventually(async () => expect(await inside.sh('tunnel', defaults)).not.toContain('via'));
    await inside.sh('tunnel', 'ip link delete tun0');
    expect(await inside.ask('tunnel', `tcp ${internet.ipv4} 80`)).toEqual(['refused']);
    expect(await inside.sh('tunnel', defaults)).toBe('');
    await inside.remove('tunnel');
  });

  it('keeps no default route if the tunnel has ended before the agent looks', async () => {
    await inside.start('brief', 'shop');
    await docker.stack.signal('agent-h2', 'SIGSTOP');
    await inside
      .sh(
        'brief',
        `ip tuntap add tun0 mode tun; ip link set tun0 up
         ip route replace default dev tun0; ip link delete tun0`,
      )
      .finally(() => docker.stack.signal('agent-h2', 'SIGCONT'));
    await eventually(async () =>
      expect(await inside.sh('brief', 'ip route')).not.toContain('default'),
    );
    await inside.remove('brief');
  });

  it('is named by doctor if it hides IPv6 clients, unless it maps only IPv4', async () => {
    await inside.startWithoutPorts('mail', 'shop', '-p=0.0.0.0:2525:80');
    const hiding = /-p of (\w+) on h2 shows all IPv6 clients/g;
    await eventually(async () =>
      expect([...(await warnings()).matchAll(hiding)].map(([, name]) => name)).toEqual(['app']),
    );
    expect(await inside.ask('internet', `tcp ${host.ipv6} 2525`)).toEqual(['refused']);
    await inside.remove('mail');
  });

  it('is named by doctor if a macvlan takes its ports, and keeps them if that is internal', async () => {
    const macvlan = ['network', 'create', '-d=macvlan', '-o=parent=eth0', '--subnet=10.99.0.0/24'];
    const ignored = '-p of media on h2 has no effect';
    await inside.start('media', 'shop');
    await run(...macvlan, 'z-lan');
    await run('network', 'connect', 'z-lan', 'media');
    await eventually(async () => expect(await warnings()).toContain(ignored));
    await run('network', 'disconnect', 'z-lan', 'media');
    await run('network', 'rm', 'z-lan');
    await run(...macvlan, '--internal', 'z-lan');
    await run('network', 'connect', 'z-lan', 'media');
    const expected = await inside.arrivals('control', 'plain');
    await eventually(async () => expect(await inside.arrivals('media', 'shop')).toEqual(expected));
    await eventually(async () => expect(await warnings()).not.toContain(ignored));
    await inside.remove('media');
  });

  it('has its route and its ports after an internal bridge has come and gone', async () => {
    await inside.start('visitor', 'shop');
    await run('network', 'create', '--internal', 'inner');
    await run('network', 'connect', 'inner', 'visitor');
    await eventually(async () => expect(await inside.sh('visitor', 'ip route')).toContain('eth2'));
    await run('network', 'disconnect', 'inner', 'visitor');
    const expected = await inside.arrivals('control', 'plain');
    await eventually(async () =>
      expect(await inside.arrivals('visitor', 'shop')).toEqual(expected),
    );
    await inside.remove('visitor');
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

  it('leaves the routes of a VPN client alone, and keeps its ports while the agent restarts', async () => {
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
    const state = 'ip route; ip route show table 51820; ip rule';
    const before = await inside.sh('vpn', state);
    const mapped = `${host.ipv4} ${inside.portOf('vpn')}`;
    const sockets = await Promise.all(
      ['tcp', 'udp'].map((protocol) => inside.keepAsking('internet', `${protocol} ${mapped}`)),
    );
    await untilAnswered(sockets);
    await control().call('kill', { process: 'agent-h2' });
    await control().call('start', { process: 'agent-h2' });
    await docker.stack.skein('network update shop --flows');
    await untilAnswered(sockets);
    expect(sockets.map((answers) => [...new Set(answers())])).toEqual([
      [expect.stringMatching(/^10\.84\.1\./)],
      ['answered'],
    ]);
    expect(await inside.sh('vpn', state)).toBe(before);
    expect(await inside.sh('vpn', 'ip route get 198.51.100.1')).toContain('dev tun0');
    await inside.remove('vpn');
  });

  it('changes by one command while it runs', async () => {
    const mapped = `${host.ipv4} ${inside.portOf('app')}`;
    const datagrams = await inside.keepAsking('internet', `udp ${mapped}`);
    await docker.stack.skein('network update shop --no-confined');
    const unconfined = await inside.routing('app', 'shop');
    expect(unconfined['default route of IPv4']).toMatch(/^172\./);
    expect(await inside.sh('app', 'ip link')).not.toContain('Skein');
    expect(await inside.ask('internet', `tcp ${mapped}`)).toEqual([
      expect.stringMatching(/^172\./),
    ]);
    await untilAnswered([datagrams]);
    await docker.stack.skein('network update shop --confined');
    await expectLikeBridge();
    await untilAnswered([datagrams]);
    expect(datagrams().slice(-3)).toEqual(Array(3).fill('answered'));
  });

  it('keeps the connections to its ports when the policy becomes deny', async () => {
    const answers = await inside.keepAsking('internet', `tcp ${host.ipv4} ${inside.portOf('app')}`);
    await untilAnswered([answers]);
    await docker.stack.skein('policy allow shop --from outside --to any');
    await docker.stack.skein('network update shop --policy deny');
    await untilAnswered([answers]);
    expect(new Set(answers()).size).toBe(1);
  });

  it('stays closed under deny when it gets a new link while the agent is frozen', async () => {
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

  it('answers at its ports, but gets out only when its network has outbound traffic', async () => {
    await docker.network('inward', '10.84.3.0/24', { confined: true });
    await inside.start('db', 'inward');
    const targets = ['tcp', 'udp'].map((each) => `${each} ${host.ipv4} ${inside.portOf('db')}`);
    const expectAt = async (subnet: RegExp): Promise<void> =>
      expect(await inside.ask('internet', ...targets)).toEqual([
        expect.stringMatching(subnet),
        'answered',
      ]);
    await expectAt(/^10\.84\.3\./);
    expect(await inside.ask('db', ...toInternet)).not.toContain('answered');
    await docker.stack.skein('network update inward --outbound');
    await expectAt(/^10\.84\.3\./);
    await inside.remove('db', 'control');
  });

  it("is closed and answers on an operator's docker_gwbridge, with IPv6 and a small MTU", async () => {
    await run('network', 'rm', 'docker_gwbridge');
    const subnets = ['--subnet=172.29.0.0/24', '--ipv6', '--subnet=fd00:29::/64'];
    await run(
      'network',
      'create',
      ...subnets,
      '-o=com.docker.network.driver.mtu=1300',
      'docker_gwbridge',
    );
    await docker.stack.skein('network update shop --policy deny');
    await inside.start('own', 'shop');
    await expectLikeBridge('own');
    expect(await inside.ask('own', ...toInternet)).toEqual(['refused', 'refused']);
    await docker.stack.skein('network update shop --no-outbound');
    expect(await inside.sh('own', 'ip route')).not.toContain('via 172.29.0.1');
    expect(await inside.ask('own', ...toInternet)).not.toContain('answered');
    await docker.stack.skein('network update shop --outbound');
    await expectLikeBridge('own');
    await inside.start('narrow', 'inward');
    const cutOff = '-p of narrow on h2 does not answer IPv6 clients';
    await eventually(async () => expect(await warnings()).toContain(cutOff));
    expect(await warnings()).not.toContain('-p of own');
    await inside.remove('own', 'narrow');
    await run('network', 'rm', 'docker_gwbridge');
    await docker.stack.skein('network update shop --policy allow');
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

/** Resolves when each socket has got some more answers. */
async function untilAnswered(sockets: readonly (() => string[])[]): Promise<void> {
  const counts = sockets.map((answers) => answers().length);
  await eventually(async () => {
    for (const [at, answers] of sockets.entries())
      expect(answers().length).toBeGreaterThan((counts[at] ?? 0) + 5);
  });
}
