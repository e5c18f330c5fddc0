// Networks that change under running containers, and containers that route or share an address, on real kernels.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

let stack: Stack;
let folder: string;
const limitMs = 30_000;

async function run(script: string) {
  const call = { world: true as const, argv: ['sh', '-ec', script], timeoutMs: 120_000 };
  return stack.cluster.control.call('run', call);
}

async function sh(script: string): Promise<string> {
  const { code, stdout, stderr } = await run(script);
  expect(`${code} ${stderr}`).toBe('0 ');
  return stdout.trim();
}

const inside = (name: string, command: string) => sh(`ip netns exec c-${name} ${command}`);

async function pings(from: string, to: string, source?: string): Promise<boolean> {
  const options = source === undefined ? '' : `-I ${source}`;
  return (await run(`ip netns exec c-${from} ping -c 1 -W 1 ${options} ${to}`)).code === 0;
}

const reaches = (from: string, to: string) => eventually(() => pings(from, to), limitMs);

function cli(line: string) {
  const env = { ...process.env, SKEIN_URL: stack.cluster.url, SKEIN_TOKEN: stack.cluster.token };
  return spawnSync(join(home, 'skein'), [...line.split(' '), '--no-color'], {
    env,
    encoding: 'utf8',
  });
}

function ok(line: string): string {
  const isChange = / (update|route add|route delete) /.test(line);
  const { status, stdout, stderr } = cli(isChange ? `${line} --wait 20000` : line);
  expect(status === 0 ? '' : stdout + stderr).toBe('');
  return stdout;
}

async function attach(name: string, host: string, number: number, fields: object = {}) {
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  const addresses = [`10.7.0.${number}`, `fd07::${number}`];
  const body = { host, name, sandbox: { netns }, addresses, ...fields };
  const made = await stack.call('POST', '/v1/networks/web/endpoints?wait=20000', body);
  expect(made.body).toMatchObject({ behind: [] });
}

/** Runs until the function that it returns is called, which gives its output. */
async function background(name: string, label: string, command: string, signal = 'TERM') {
  const pidFile = join(folder, `${label}.started`);
  const ended = run(`echo $$ > ${pidFile}; exec ip netns exec c-${name} ${command}`);
  await eventually(() => existsSync(pidFile), limitMs);
  return async (): Promise<string> => {
    await sh(`kill -${signal} $(cat ${pidFile})`);
    return (await ended).stdout;
  };
}

beforeAll(async () => {
  stack = await Stack.start();
  folder = mkdtempSync(join(tmpdir(), 'routing-'));
  const subnets = [{ cidr: '10.7.0.0/24' }, { cidr: 'fd07::/64' }];
  await stack.call('POST', '/v1/networks', { name: 'web', subnets });
  await attach('a', 'h1', 11);
  await attach('b', 'h2', 12);
  await attach('c', 'h3', 13);
});
afterAll(async () => {
  if (folder !== undefined) rmSync(folder, { recursive: true });
  await stack?.stop();
});

it('changes the MTU and the options under running containers without losing a ping', async () => {
  const mtuOf = async (name: string) =>
    JSON.parse(await inside(name, 'ip -j link show eth0'))[0].mtu;
  const stop = await background('a', 'ping', 'ping -n -i 0.01 10.7.0.12', 'INT');
  ok(
    'network update web --mtu 1300 --label team=shop --multicast --services vip --outbound --host-access',
  );
  expect([await mtuOf('a'), await mtuOf('b')]).toEqual([1_300, 1_300]);
  ok(
    'network update web --mtu auto --remove-label team --no-multicast --services dns --no-outbound --no-host-access',
  );
  expect([await mtuOf('a'), await mtuOf('b')]).toEqual([1_450, 1_450]);
  const answered = [...(await stop()).matchAll(/icmp_seq=(\d+) ttl/g)].map(([, n]) => Number(n));
  expect(answered.length).toBeGreaterThan(5);
  expect(answered.filter((number, at) => at > 0 && number !== answered[at - 1]! + 1)).toEqual([]);
  const { events } = (
    await stack.call('GET', '/v1/events?from=1&prefix=network.updated', undefined, {
      accept: 'application/json',
    })
  ).body;
  expect(events.at(-1).body.changed).toMatchObject({ mtu: null, multicast: false, outbound: null });

  expect(ok('network update web --on-host-loss FENCE')).toMatch(/on host loss +fence\n/);
  await reaches('a', '10.7.0.12');
  await stack.call('PATCH', '/v1/networks/web?wait=20000', { onHostLoss: 'keep' });
});

it('gives new networks the defaults of the cluster', () => {
  ok('cluster defaults --multicast');
  ok('network create loud');
  ok('network create quiet --no-multicast');
  expect(ok('network show loud')).toMatch(/multicast +between hosts/);
  expect(ok('network show quiet')).toMatch(/multicast +within a host/);
  expect(ok('cluster defaults --no-multicast')).toMatch(/multicast +within a host/);
});

it('sends a prefix through an endpoint, which cannot take an address of the network', async () => {
  await inside('b', 'ip address add 192.168.7.1/32 dev lo');
  await inside('b', 'ip address add fd77::1/128 dev lo');
  expect(await pings('b', '10.7.0.11', '192.168.7.1')).toBe(false);
  expect(ok('explain web b a')).toContain('--allow-address');
  ok('network route add web 192.168.7.0/24 --via b');
  ok('network route add web FD77::/64 --via fd07::12');
  await reaches('a', '192.168.7.1');
  await reaches('c', 'fd77::1');
  expect(ok('network route list web')).toMatch(/fd77::\/64 +b +fd07::12/);

  ok('endpoint update web b --allow-address 0.0.0.0/0 --allow-address ::/0');
  const sources = ['10.7.0.13', '10.7.0.1', '10.7.1.0', 'fd07::13', 'fd08::1'];
  const counters = sources.map(
    (text) => `${text.includes(':') ? 'ip6' : 'ip'} saddr ${text} counter`,
  );
  const hook =
    'type filter hook prerouting priority -500; meta l4proto { icmp, icmpv6 } meta length < 1000 accept';
  await inside('a', `nft 'table inet seen { chain in { ${hook}; ${counters.join('; ')}; }; }'`);
  const borrow = (verb: string) =>
    sh(sources.map((text) => `ip -n c-b address ${verb} ${text} dev lo 2>&1`).join('; '));
  await borrow('add');
  const to = (source: string) => (source.includes(':') ? 'fd07::11' : '10.7.0.11');
  await Promise.all([pings('b', '10.7.0.11'), pings('b', 'fd07::11')]);
  await Promise.all(
    sources.map((from) => run(`ip netns exec c-b ping -c 1 -W 1 -s 1000 -I ${from} ${to(from)}`)),
  );
  const seen = [
    ...(await inside('a', 'nft list ruleset')).matchAll(/saddr (\S+) counter packets [1-9]/g),
  ];
  expect(seen.map(([, source]) => source)).toEqual(['10.7.1.0', 'fd08::1']);

  await borrow('delete');
  ok('endpoint update web b --no-allow-address');
  ok('network route delete web 192.168.7.0/24');
  expect(await inside('a', 'ip route')).not.toContain('192.168.7');
  expect(await pings('b', '10.7.0.11', '192.168.7.1')).toBe(false);
});

it('lets a DHCP server hand out addresses from outside the subnets', async () => {
  const patch = (path: string, body: object) =>
    stack.call('PATCH', `/v1/networks/web${path}?wait=20000`, body);
  await patch('', { multicast: true });
  await patch('/endpoints/a', { allowedAddresses: ['192.168.8.1'] });
  await patch('/endpoints/c', { allowedAddresses: ['0.0.0.0', '192.168.8.0/24'] });
  await inside('a', 'ip address add 192.168.8.1/24 dev eth0');
  const lines = [
    'interface eth0',
    'start 192.168.8.50',
    'end 192.168.8.50',
    `lease_file ${folder}/leases`,
    `pidfile ${folder}/dhcp.pid`,
  ];
  writeFileSync(join(folder, 'dhcp.conf'), lines.join('\n'));
  const stop = await background('a', 'dhcp', `busybox udhcpd -f -a 10 ${folder}/dhcp.conf`);
  const { stderr } = await run(
    'ip netns exec c-c busybox udhcpc -n -q -t 20 -T 1 -s /bin/true -i eth0',
  );
  await stop();
  expect(stderr).toContain('lease of 192.168.8.50 obtained');
  await inside('c', 'ip address add 192.168.8.50/24 dev eth0');
  await reaches('c', '192.168.8.1');
  await patch('', { multicast: false });
});

describeWherePossible(
  spawnSync('keepalived', ['--version']).error ? 'no keepalived' : null,
  'keepalived',
  () => {
    const floating = ['10.7.0.100', 'fd07::100'];

    function keepalived(name: string, priority: number) {
      const instances = floating.map(
        (address, at) =>
          `vrrp_instance v${at} {\n interface eth0\n virtual_router_id ${at + 1}\n priority ${priority}\n advert_int 0.2\n` +
          ` virtual_ipaddress {\n ${address}\n }\n}`,
      );
      const file = join(folder, name);
      writeFileSync(
        `${file}.conf`,
        ['global_defs {\n vrrp_version 3\n}', ...instances, ''].join('\n'),
        { mode: 0o600 },
      );
      return background(
        name,
        name,
        `keepalived -n -l -P -G -f ${file}.conf -p ${file}.pid -r ${file}.vrrp`,
      );
    }

    const holds = async (name: string): Promise<number> => {
      const shown = await inside(name, 'ip address show eth0');
      return floating.filter((address) => shown.includes(`${address}/`)).length;
    };

    it('moves its addresses between hosts, also without the control plane', async () => {
      ok(`endpoint update web a --allow-address ${floating.join(',')}`);
      await stack.call('PATCH', '/v1/networks/web?wait=20000', {
        allowsAddressLabels: true,
        services: 'vip',
        outbound: true,
      });
      await attach('d', 'h2', 14, { labels: { 'skein.allow-address': floating.join(' ') } });
      await stack.call('PATCH', '/v1/networks/web?wait=20000', {
        routes: { '192.168.9.0/24': floating[0] },
      });
      const taken = cli('attach web --host h3 --address 10.7.0.100');
      expect(taken.stderr).toContain('10.7.0.100 is reserved as floating');
      expect((await stack.call('POST', '/v1/addresses:audit', {})).body.findings).toEqual([]);
      for (const name of ['a', 'd']) await inside(name, 'ip address add 192.168.9.1/32 dev lo');

      const [stopFirst, stopSecond] = [await keepalived('a', 200), await keepalived('d', 100)];
      await eventually(async () => (await holds('a')) === 2 && (await holds('d')) === 0, limitMs);
      for (const address of [...floating, '192.168.9.1']) await reaches('c', address);
      for (const id of ['h1', 'h2', 'h3'])
        expect((await stack.call('GET', `/v1/hosts/${id}`)).body.repairs).toBe(0);
      // Other broadcasts stay on their host.
      await inside('b', `sh -c 'echo 0 >/proc/sys/net/ipv4/icmp_echo_ignore_broadcasts'`);
      await reaches('d', '-b 10.7.0.255');
      expect(await pings('c', '-b 10.7.0.255')).toBe(false);

      const { processes } = await stack.cluster.control.call('status', {});
      for (const { name } of processes) await stack.cluster.control.call('kill', { process: name });
      // Only the new holder's announcement can correct the client's entries now.
      for (const family of ['ipv4', 'ipv6'])
        await inside(
          'c',
          `sh -c 'echo 600 >/proc/sys/net/${family}/neigh/eth0/delay_first_probe_time'`,
        );
      await stopFirst();
      await eventually(async () => expect(await holds('d')).toBe(2), limitMs);
      for (const address of [...floating, '192.168.9.1']) await reaches('c', address);
      await stopSecond();
    });
  },
);
