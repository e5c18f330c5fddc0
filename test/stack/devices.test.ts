// Devices and records on a whole cluster, with the real wg-quick as the client.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { agentNetnsPrefix } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { Laptop } from '../support/laptop';
import { skipFileIf } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';

skipFileIf((await lackingNamespaces()) ?? (await lackingWireguard()));

let stack: Stack;
let laptop: Laptop;
/** The addresses of the containers on the host of the devices, and on another host. */
let near: string[];
let far: string[];

const soon = <Result>(check: () => Promise<Result>): Promise<Result> => eventually(check, 60_000);
const devices = async () => (await stack.call('GET', '/v1/devices?network=shop')).body.devices;

/** Answers with the client's address. `/slow` never ends, and `/large` needs many packets. */
const server = `http.createServer((request, reply) => {
  if (request.url === "/slow") setInterval(() => reply.write("."), 50);
  else reply.end(request.url === "/large" ? Buffer.alloc(500000) : request.socket.remoteAddress.replace("::ffff:", ""));
}).listen(80, () => console.log("listening"))`;

async function serve(netns: string): Promise<void> {
  const log = `${stack.dataDir}/${netns}.server`;
  await stack.sh(`nsenter --net=/run/netns/${netns} ${process.execPath} -e '${server}' >${log} 2>&1 &
    until [ -s ${log} ]; do sleep 0.05; done`);
}

const urlOf = (address = ''): string =>
  `http://${address.includes(':') ? `[${address}]` : address}`;

/** Returns the address that the server has seen, or nothing. */
async function get(netns: string, address?: string, seconds = 20): Promise<string> {
  const argv = ['curl', '-sg', '--noproxy', '*', '-m', String(seconds), urlOf(address)];
  return (await stack.run(argv, netns)).stdout;
}

async function expectClosed(netns: string, addresses: readonly string[]): Promise<void> {
  const answers = await Promise.all(addresses.map((address) => get(netns, address, 0.7)));
  expect(answers).toEqual(addresses.map(() => ''));
}

async function expectOpen(from: Laptop, addresses: readonly string[]): Promise<void> {
  for (const address of addresses)
    expect([address, await get(from.netns, address)]).toEqual([
      address,
      from.addresses[address.includes(':') ? 1 : 0],
    ]);
}

async function skein(line: string): Promise<string> {
  const { code, stdout, stderr } = await stack.commands.run(line.split(' '));
  if (code !== 0) throw new Error(`${line}: ${stderr}`);
  return stdout;
}

const enter = async (words: string): Promise<Laptop> =>
  Laptop.enter(stack, await skein(`device add shop ${words} --wait 25000`));

beforeAll(async () => {
  stack = await Stack.start({ managers: 1, hosts: 2 });
  await stack.serveWebSites();
  await skein(
    'network create shop --subnet 10.80.0.0/24 --subnet fd80::/64 --services vip --outbound --host-access --flows --fast-path',
  );
  near = await stack.attach('shop', 'h1', 'near');
  const { netns } = await stack.cluster.control.call('addContainer', { name: 'far' });
  const endpoint = { host: 'h2', name: 'far', service: 'web', sandbox: { netns } };
  const { body } = await stack.call('POST', '/v1/networks/shop/endpoints?wait=20000', endpoint);
  far = body.addresses.map((address: string) => address.split('/')[0]);
  laptop = await enter('laptop --host h1 --label team=dev --ttl 90d');
  await Promise.all(['c-near', 'c-far', 'host-h1', laptop.netns].map(serve));
});

afterAll(() => stack?.stop());

it('a device reaches containers and services on all hosts, with its own address', async () => {
  const service = [
    await laptop.resolve('web.shop.skein.internal'),
    await laptop.resolve('web.shop.skein.internal', 'AAAA'),
  ];
  expect(service).toEqual(['10.80.0.191', 'fd80::ffff']);
  expect(await laptop.resolve('far.shop.skein.internal')).toBe(far[0]);
  await expectOpen(laptop, [...near, ...far, ...service]);
  for (const address of far)
    expect(
      await stack.sh(
        `ip netns exec ${laptop.netns} curl -sg --noproxy '*' -m 20 ${urlOf(address)}/large | wc -c`,
      ),
    ).toBe('500000');
  expect(await laptop.resolve('other.test')).toBe('198.18.0.2');
  expect(await devices()).toMatchObject([
    { name: 'laptop', state: 'connected', lastHandshakeAt: expect.any(Number) },
  ]);
});

it('records lead to services, addresses and outside names', async () => {
  await skein('record add shop *.apps.example.com web');
  await skein('record add shop printer 192.0.2.7');
  await skein('record add shop db.example.com api.allowed.test');
  expect(await laptop.resolve('a.b.apps.example.com')).toBe('10.80.0.191');
  expect(await laptop.resolve('a.apps.example.com', 'AAAA')).toBe('fd80::ffff');
  expect(await laptop.resolve('printer.shop.skein.internal')).toBe('192.0.2.7');
  expect(await laptop.resolve('db.example.com')).toBe('198.18.0.1');
  await skein('record remove shop printer');
  expect(await laptop.resolve('printer.shop.skein.internal')).toBe('ENOTFOUND');
});

it('a device reaches nothing outside its network, and cannot use another address', async () => {
  await skein('network create other --subnet 10.81.0.0/24 --host-access');
  const [stranger = ''] = await stack.attach('other', 'h1', 'stranger');
  await serve('c-stranger');
  await stack.sh('ip -n host-h1 address add 198.18.9.9/32 dev lo');
  expect(await get('c-near', '198.18.9.9')).not.toBe('');
  expect(await get('host-h1', stranger)).not.toBe('');
  const { vni } = (await stack.call('GET', '/v1/networks/shop')).body;
  await serve(`${agentNetnsPrefix('h1')}${vni}`);
  expect(await get('c-near', laptop.nameServer)).not.toBe('');
  for (const prefix of ['198.18.9.9/32', '10.81.0.0/24']) await laptop.widen(prefix);
  await expectClosed(laptop.netns, ['198.18.9.9', stranger, laptop.nameServer]);

  await stack.sh(`ip -n ${laptop.netns} address add ${near[0]}/32 dev ${laptop.netns}`);
  const posing = ['curl', '-s', '--noproxy', '*', '-m', '0.7', '--interface', near[0] ?? ''];
  expect(await stack.run([...posing, urlOf(far[0])], laptop.netns)).toMatchObject({ code: 28 });
  await stack.sh(`ip -n ${laptop.netns} address del ${near[0]}/32 dev ${laptop.netns}`);
});

it('containers reach a device only by a rule that names it, also under allow', async () => {
  for (const netns of ['c-near', 'c-far', 'host-h1']) await expectClosed(netns, laptop.addresses);
  const [{ name }] = JSON.parse(await skein('policy allow shop --from * --to * --json')).added;
  await expectClosed('c-far', laptop.addresses);
  await skein('policy allow shop --from service=web --to device=laptop --port 80');
  for (const [at, address] of laptop.addresses.entries())
    expect(await get('c-far', address)).toBe(far[at]);
  await expectClosed('c-near', laptop.addresses);
  await skein(`policy delete shop ${name}`);
});

it('a refused connection between devices is reset, whichever host they enter through', async () => {
  for (const host of ['h1', 'h2']) {
    const other = await enter(`other --host ${host}`);
    await serve(other.netns);
    await expectOpen(other, far);
    // curl ends with 7 after a reset, and with 28 after a timeout.
    for (const address of other.addresses) {
      const curl = ['curl', '-sg', '--noproxy', '*', '-m', '10', urlOf(address)];
      expect([host, (await stack.run(curl, laptop.netns)).code]).toEqual([host, 7]);
    }
    await skein('policy allow shop --from device=laptop --to device=other --port 80 --name pair');
    await expectOpen(laptop, other.addresses);
    await skein('policy delete shop pair');
    await skein('device remove shop other');
  }
});

it('under deny a device needs a rule, and a container cannot pose as it', async () => {
  await skein('network update shop --policy deny');
  await expectClosed(laptop.netns, [...near, ...far, '10.80.0.191']);
  await expectClosed('c-near', laptop.addresses);
  await soon(async () => {
    const flows = await skein('flows shop --denied');
    for (const pair of [/laptop.*near/, /laptop.*web/, /near.*laptop/]) expect(flows).toMatch(pair);
  });
  await skein('policy allow shop --from device=*,label:team=dev --to * --port 80');
  await expectOpen(laptop, [...near, ...far, '10.80.0.191', 'fd80::ffff']);
  expect(await get('c-far', laptop.addresses[0])).toBe(far[0]);
  expect(await skein('explain shop laptop far --port 80')).toContain('device=*');
  expect(await stack.skein('explain shop laptop far --port 80 --connect')).toContain('is a device');

  const [stolen = ''] = laptop.addresses;
  await stack.sh(`ip -n c-near address add ${stolen}/32 dev eth0`);
  const posing = ['curl', '-s', '--noproxy', '*', '-m', '0.7', '--interface', stolen];
  expect(await stack.run([...posing, urlOf(far[0])], 'c-near')).toMatchObject({ code: 28 });
  await stack.sh(`ip -n c-near address del ${stolen}/32 dev eth0`);
});

it('leaves the agent nothing to repair, and the audit nothing to find', async () => {
  expect(JSON.parse(await skein('address audit --json'))).toMatchObject({ ok: true });
  expect((await stack.call('GET', '/v1/hosts/h1')).body.faults ?? []).toEqual([]);
});

it('a removal cuts an open connection', async () => {
  const guest = await enter('guest --label team=dev');
  const log = `${stack.dataDir}/slow.log`;
  await stack.sh(`ip netns exec ${guest.netns} curl -sN --noproxy '*' ${urlOf(far[0])}/slow >${log} 2>&1 &
    until [ -s ${log} ]; do sleep 0.05; done`);
  await skein('device remove shop guest');
  const sizes = await stack.sh(`sleep 0.2; wc -c <${log}; sleep 0.5; wc -c <${log}`);
  expect(new Set(sizes.split('\n')).size).toBe(1);
  await expectClosed(guest.netns, [...near, ...far]);
});

it('without a manager and an agent, a device stays in until it expires', async () => {
  const runner = await enter('runner --label team=dev');
  await expectOpen(runner, far);
  const [{ publicKey }] = (await devices()).filter(
    ({ name }: { name: string }) => name === 'runner',
  );
  const changed = await skein(`device add shop runner --public-key ${publicKey} --ttl 2s --json`);
  for (const name of ['agent-h1', 'registry']) await stack.kill(name);
  await eventually(() => Date.now() > JSON.parse(changed).device.expiresAt, 10_000);
  await expectClosed(runner.netns, [...near, ...far]);
  await expectOpen(laptop, [...near, ...far]);
  expect(await laptop.resolve('a.apps.example.com')).toBe('10.80.0.191');

  await stack.start('agent-h1');
  const peers = `for socket in /run/wireguard/*-0001.sock; do wg show $(basename $socket .sock) peers; done
    ip -all netns exec wg show v000000000001 peers 2>/dev/null || true`;
  await soon(async () => expect(await stack.sh(peers)).not.toContain(publicKey));
});

it('a device comes back with its host, without a manager too', async () => {
  await stack.cluster.control.call('rebootHost', { host: 'h1' });
  await stack.start('agent-h1');
  await soon(async () => {
    await laptop.shakeHands();
    expect(await get(laptop.netns, far[0], 1)).toBe(laptop.addresses[0]);
  });
  await expectOpen(laptop, far);
  expect(await laptop.resolve('a.apps.example.com')).toBe('10.80.0.191');
});
