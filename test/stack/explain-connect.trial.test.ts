// `skein explain --connect` on a whole cluster: each outcome, with the rules of Skein and of an
// operator, and what an attempt leaves behind.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals';
import type { Attempt, FlowList } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { netnsOfContainer, netnsOfHost } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { oldNft } from '../kernel/support/tool-releases';
import { itWherePossible, lackingProgram, skipFileIf } from '../support/where-possible';

skipFileIf(
  (await lackingNamespaces()) ??
    lackingProgram('busybox') ??
    lackingProgram('iptables-legacy', 'iptables'),
);

const hosts = { h1: '192.0.2.1', h2: '192.0.2.2', h3: '192.0.2.3', neighbor: '192.0.2.254' };
const db = { ipv4: '10.87.0.20', ipv6: 'fd00:87::20' };

let stack: Stack;
/** The first folder in the PATH of the cluster. */
let programs: string;
const undoing: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  programs = mkdtempSync(join(tmpdir(), 'skein-programs-'));
  stack = await Stack.start({ managers: 1, path: `${programs}:${process.env['PATH']}` });
  const subnets = [{ cidr: '10.87.0.0/24' }, { cidr: 'fd00:87::/64' }];
  await stack.createNetwork({
    name: 'shop',
    subnets,
    outbound: true,
    services: 'vip',
    policy: 'audit',
  });
  await stack.createNetwork({
    name: 'closed',
    subnets: [{ cidr: '10.88.0.0/24' }],
    policy: 'deny',
  });
  await attach('shop', 'web', { host: 'h1' });
  await attach('shop', 'db', { host: 'h2', service: 'data', addresses: Object.values(db) });
  await attach('shop', 'cache', { host: 'h2' });
  await attach('closed', 'job', { host: 'h3' });
  await attach('closed', 'vault', { host: 'h3' });
  await addBridgedContainer();
  for (const name of ['web', 'db', 'bridged']) await startServers(name);
  await stack.skein('service publish shop data 8080:80');
  await eventually(async () => {
    for (const [to, port] of [
      [db.ipv6, 80],
      [hosts.h3, 8080],
    ] as const)
      expect((await attempt(to, port)).detail).toContain('Connected');
  });
});

afterEach(async () => {
  for (const undo of undoing.splice(0)) await undo();
});

afterAll(async () => {
  await stack?.stop();
  rmSync(programs, { recursive: true, force: true });
});

async function attach(network: string, name: string, fields: object): Promise<void> {
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  const endpoint = { name, sandbox: { netns }, ...fields };
  const { body } = await stack.call(
    'POST',
    `/v1/networks/${network}/endpoints?wait=20000`,
    endpoint,
  );
  expect(body).toMatchObject({ behind: [] });
}

/** A container of another runtime on a bridge of h1, whose port 81 is mapped to 8081. */
async function addBridgedContainer(): Promise<void> {
  await stack.cluster.control.call('addContainer', { name: 'bridged' });
  const inside = netnsOfContainer('bridged');
  const mapping = 'type nat hook prerouting priority -100; tcp dport 8081 dnat to 172.30.0.9:81';
  await runIn(
    'h1',
    `ip link add plain up type bridge; ip addr add 172.30.0.1/24 dev plain
    echo 1 >/proc/sys/net/ipv4/conf/plain/forwarding
    ip link add port up master plain type veth peer name eth0 netns ${inside}
    ip -n ${inside} addr add 172.30.0.9/24 dev eth0; ip -n ${inside} link set eth0 up
    ip -n ${inside} route add default via 172.30.0.1
    nft 'table ip runtime { chain ports { ${mapping}; }; }'`,
  );
}

/** Port 80 is open on all addresses, and 81 only on loopback. The servers have their own files. */
async function startServers(name: string): Promise<void> {
  const script = `cd "$0"
    printf '10.87.0.99 cache\\n${db.ipv4} other\\n' >${name}.hosts
    printf 'nameserver 10.87.0.1\\nsearch skein.internal\\n' >${name}.resolv
    mount --bind ${name}.hosts /etc/hosts; mount --bind ${name}.resolv /etc/resolv.conf
    for port in 80 127.0.0.1:81; do busybox httpd -p $port -h /etc >/dev/null 2>&1; done`;
  await stack.output(
    ['unshare', '--mount', 'sh', '-ec', script, stack.dataDir],
    netnsOfContainer(name),
  );
}

/** Runs a script in the network namespace of a host or a container. */
function runIn(place: string, script: string): Promise<string> {
  const netns = place in hosts ? netnsOfHost(place) : netnsOfContainer(place);
  return stack.output(['sh', '-ec', script], netns);
}

function post(body: object, headers?: Record<string, string>) {
  const asked = { network: 'shop', from: 'web', to: 'db', port: 80, ...body };
  return stack.call('POST', '/v1/explain:connect', asked, headers);
}

async function attempt(to: string, port: number, more: object = {}): Promise<Attempt> {
  const { status, body } = await post({ to, port, ...more });
  if (status !== 200) throw new Error(JSON.stringify(body));
  expect(body.ok).toBe(body.connection.outcome === 'connected');
  return body.connection;
}

/** `undo` runs after the test. */
async function change(place: string, script: string, undo: string): Promise<void> {
  await runIn(place, script);
  undoing.push(() => runIn(place, undo));
}

function addChain(place: string, hook: string, rules: string): Promise<void> {
  const table = `table inet mine { chain guard { type filter hook ${hook} priority 0; ${rules}; }; }`;
  return change(place, `nft '${table}'`, 'nft delete table inet mine');
}

/** Lists the tables of traces in all namespaces, with this machine's own nft. */
async function traceTables(): Promise<string[]> {
  const script = `PATH='${process.env['PATH']}'
    for path in /run/netns/*; do nsenter --net=$path nft list tables; done`;
  return (await stack.sh(script)).split('\n').filter((line) => line.includes(' trace-'));
}

const inDb = { endpoint: 'db', host: 'h2' };

it.each([
  ['db', 80, { outcome: 'connected', address: db.ipv4, backend: inDb, gaps: [] }],
  ['DB.shop.', 80, { outcome: 'connected', backend: inDb }],
  [db.ipv6, 80, { outcome: 'connected', backend: inDb }],
  ['data', 80, { outcome: 'connected', address: '10.87.0.191', lastSeen: { address: db.ipv4 } }],
  ['other', 80, { outcome: 'connected', backend: inDb }],
  ['host', 8080, { outcome: 'connected', address: hosts.h1, backend: inDb }],
  [hosts.h3, 8080, { outcome: 'connected', backend: inDb }],
  ['none.skein.internal.', 80, { outcome: 'name-not-found' }],
  ['cache', 80, { outcome: 'name-leads-elsewhere', address: '10.87.0.99' }],
  ['db', 82, { outcome: 'nothing-listens', backend: inDb }],
  [hosts.h2, 82, { outcome: 'nothing-listens', lastSeen: { host: 'h2', namespace: 'host' } }],
  ['db', 81, { outcome: 'listens-elsewhere', listeners: ['127.0.0.1'] }],
  [hosts.h1, 8081, { outcome: 'listens-elsewhere', lastSeen: { address: '172.30.0.9', port: 81 } }],
  [hosts.neighbor, 82, { outcome: 'refused', lastSeen: { host: 'h1', state: 'left' } }],
])('tells what happens to a connection to %s, port %i', async (to, port, expected) => {
  expect(await attempt(to, port)).toMatchObject(expected);
});

it('names the rules of Skein that refuse a connection', async () => {
  const fromJob = { network: 'closed', from: 'job' };
  const ofPolicy = { host: 'h3', namespace: 'network', name: 'closed', isOfSkein: true };
  expect(await attempt('vault', 80, fromJob)).toMatchObject({
    outcome: 'refused-by-rule',
    rule: { ...ofPolicy, family: 'inet', table: 'skein-policy', chain: 'sk-check' },
  });
  expect((await attempt('vault', 80, fromJob)).detail).toContain("The network's policy");
  expect((await attempt('2001:db8::1', 80, fromJob)).outcome).toBe('no-route');
});

it('names the rules that drop connections, also of several attempts at once', async () => {
  const dropping = '-A DOCKER-USER -p tcp -m tcp --dport 83 -j DROP';
  const rejecting = '-A DOCKER-USER -p tcp -m tcp --dport 84 -j REJECT --reject-with tcp-reset';
  const commands = ['-N DOCKER-USER', '-I FORWARD -j DOCKER-USER', dropping, rejecting];
  const script = commands.map((command) => `iptables-nft ${command}`).join('; ');
  await change('h1', script, 'iptables-nft -F DOCKER-USER');
  const legacy = 'INPUT -p tcp --dport 85 -j DROP';
  await change('h3', `iptables-legacy -A ${legacy}`, `iptables-legacy -D ${legacy}`);
  await addChain('db', 'input', 'policy drop; tcp dport 80 accept; meta l4proto != tcp accept');
  await addChain('web', 'input', 'tcp sport 8080 drop');
  await addChain('h2', 'input', 'udp dport 4789 @th,416,16 86 drop');
  await change('web', 'ip addr add 10.99.0.1/24 dev eth0', 'ip addr del 10.99.0.1/24 dev eth0');
  await change('web', 'ip route add 10.87.0.77 dev eth0 via 10.87.0.1 src 10.99.0.1', ':');
  const found = await Promise.all([
    attempt(hosts.neighbor, 83),
    attempt(hosts.neighbor, 84),
    attempt(hosts.h3, 85),
    attempt('db', 82),
    attempt('host', 8080),
    attempt('db', 86),
    attempt('10.87.0.77', 80),
    attempt('10.87.0.99', 80),
    attempt('db', 80),
  ]);
  const ofIptables = {
    host: 'h1',
    namespace: 'host',
    family: 'ip',
    table: 'filter',
    chain: 'DOCKER-USER',
  };
  const mine = { family: 'inet', table: 'mine', chain: 'guard', isOfSkein: false };
  expect(found).toMatchObject([
    { outcome: 'dropped', rule: { ...ofIptables, text: dropping } },
    { outcome: 'refused-by-rule', rule: { ...ofIptables, text: rejecting } },
    {
      outcome: 'no-answer',
      lastSeen: { host: 'h3', namespace: 'host', state: 'entered' },
      gaps: ['In host h3, the rules of iptables-legacy leave no trace'],
    },
    { outcome: 'dropped', rule: { ...mine, host: 'h2', name: 'db', text: 'policy drop' } },
    {
      outcome: 'dropped',
      rule: { ...mine, name: 'web', text: 'tcp sport 8080 drop', isReply: true },
    },
    {
      outcome: 'dropped',
      rule: { ...mine, host: 'h2', namespace: 'host' },
      lastSeen: { isInVxlan: true },
    },
    { outcome: 'dropped', rule: { family: 'netdev', table: 'skein-sources', isOfSkein: true } },
    { outcome: 'unreachable', lastSeen: { name: 'web', state: 'left' } },
    { outcome: 'connected', backend: inDb },
  ]);
  expect(await traceTables()).toEqual([]);
});

it('prints the cause, and tells by its exit code whether it has connected', async () => {
  const run = (line: string) => stack.commands.run(`explain shop web db ${line}`.split(' '));
  expect(await run('--port 80 --connect')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/Connected to 10.87.0.20:80 in [\d.]+ ms.*container db on h2/),
  });
  expect(await run('--port 81/tcp --connect')).toMatchObject({
    code: 4,
    stdout: expect.stringContaining('listens only on 127.0.0.1'),
  });
  for (const wrong of ['--connect', '--port 53/udp --connect'])
    expect((await run(wrong)).code).toBe(2);
  expect((await run('--port 81')).stdout).toContain('Not checked: names inside the container');
});

it('needs the role operator and a container, and leaves an event', async () => {
  const { body } = await stack.call('POST', '/v1/tokens', { name: 'eye', role: 'viewer' });
  expect((await post({}, { authorization: `Bearer ${body.token}` })).status).toBe(403);
  expect((await post({ from: 'host' })).body).toMatchObject({
    code: 'endpoint_not_found',
    field: 'from',
  });
  expect((await post({ to: 'db:80' })).body).toMatchObject({
    code: 'invalid_request',
    field: 'to',
  });
  await eventually(async () =>
    expect(await stack.skein('events')).toMatch(/connection.tried.*web/),
  );
});

it('counts as no flow and as no drift, while the same connection of a program is a flow', async () => {
  const flows = async (network: string): Promise<string[]> => {
    const list: FlowList = (await stack.call('GET', `/v1/networks/${network}/flows`)).body;
    return list.flows.map(({ from, port }) => `${from.name} ${port}`);
  };
  expect([await flows('shop'), await flows('closed')]).toEqual([[], []]);
  await runIn('web', `busybox wget -q -O /dev/null http://${db.ipv4}/hosts`);
  expect(await flows('shop')).toEqual(['web 80']);
  const { body } = await stack.call('GET', '/v1/hosts');
  expect(body.hosts.map(({ repairs }: { repairs: number }) => repairs)).toEqual([0, 0, 0]);
});

/** Kills the agent of h3 during an attempt, and loads the tables that `place` had just before. */
async function killDuringAttempt(place: string): Promise<void> {
  await addChain('vault', 'output', 'drop');
  await stack.skein('policy allow closed --from job --to vault --port 87');
  // The request ends only at its timeout, or with the cluster.
  post({ network: 'closed', from: 'job', to: 'vault', port: 87 }).catch(() => undefined);
  await eventually(async () =>
    expect(await runIn('vault', 'nft list tables')).toContain('bridge trace-'),
  );
  const saved = await runIn(
    place,
    'nft list tables | grep trace- | while read t; do nft list $t; done',
  );
  await stack.kill('agent-h3');
  expect(saved).toContain('nftrace');
  await stack.output(['unshare', '--net', 'sh', '-ec', 'echo "$0" | nft -f -', saved]);
}

it('leaves nothing if the agent is killed, and its saved tables load', async () => {
  await killDuringAttempt('h3');
  await eventually(async () => expect(await traceTables()).toEqual([]));
  const { body } = await post({ network: 'closed', from: 'job', to: 'vault' });
  expect(body).toMatchObject({ code: 'unavailable', detail: expect.stringContaining('host h3') });
});

const lackingOldNft = existsSync(oldNft)
  ? null
  : 'not installed: node tools/setup/provide.mjs tools-bullseye';

itWherePossible(lackingOldNft)(
  'cleans up at its next start if tables can have no owner',
  async () => {
    writeFileSync(join(programs, 'nft'), `#!/bin/sh\nexec ${oldNft} "$@"\n`, { mode: 0o755 });
    await stack.kill('agent-h3');
    await stack.start('agent-h3');
    await eventually(async () => {
      const { rule } = await attempt('vault', 80, { network: 'closed', from: 'job' });
      expect(rule?.text).toContain('reject with tcp reset');
    });
    // This release cannot list the rules that a newer library has written on the host.
    await killDuringAttempt('vault');
    expect(await traceTables()).not.toEqual([]);
    await stack.start('agent-h3');
    await eventually(async () => expect(await traceTables()).toEqual([]));
  },
);
