// The commands for devices, with the gateway's controllers and the registry in one process.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { advised } from '@skein/advice';
import { keys, stateRoot, type DeviceView } from '@skein/contracts';
import { readAll } from '@skein/store-client';
import { settled } from '../../../../libs/registry/test/records';
import { context, features, keyOf, World } from '../../../../libs/registry/test/world';
import { GatewayInProcess } from '../../test/gateway-in-process';
import { remove as removeHost } from '../host/host';
import * as device from './device';
import { parseEndpoint } from './device-file';

let world: World;
let gateway: GatewayInProcess;

beforeEach(async () => {
  world = await World.open();
  world.wallNow = Date.now();
  await world.network('n1', 'shop');
  for (const id of ['h1', 'h2']) await world.host(id, { features });
  const managers = [{ id: 'h2', address: '192.0.2.2' }];
  await world.store.put({ key: keys.managers, value: JSON.stringify({ managers }) });
  gateway = new GatewayInProcess(world);
});
afterEach(() => world.close());

/** Returns what goes to standard output, and what goes to standard error. */
async function add(name: string, options: Parameters<typeof device.add>[3] = {}, network = 'shop') {
  const session = gateway.session('operator');
  let notes = '';
  jest.spyOn(session.out, 'note').mockImplementation((text) => void (notes += `${text}\n`));
  await device.add(session, network, name, { wait: 300, ...options });
  return { file: session.out.text, notes };
}

const remove = (name: string) => device.remove(gateway.session(), 'shop', name, { wait: 300 });
const all = (): Promise<DeviceView[]> =>
  gateway.session('viewer').api.list('/v1/devices', 'devices');
const peersAt = (host: string) => world.agent(host).peers(Date.now());

it('prints only the file, names the port, and sends the private key nowhere', async () => {
  const listing = gateway.session('viewer');
  await device.list(listing, 'shop');
  const line = advised('device/device: skein device add', listing.out.text, { NAME: 'laptop' });
  const { file, notes } = await add(line.split(' ')[4] ?? '');
  const [, privateKey = ''] = /^PrivateKey = (\S{44})$/m.exec(file) ?? [];
  expect(file.replace(privateKey, 'KEY').replace(/:5\d{4}/, ':PORT')).toBe(`[Interface]
PrivateKey = KEY
Address = 10.1.0.2/32
DNS = 10.1.0.1, skein.internal
MTU = 1420

[Peer]
PublicKey = ${keyOf('h2')}
Endpoint = 192.0.2.2:PORT
AllowedIPs = 10.1.0.0/16
PersistentKeepalive = 25
`);
  expect(notes).toMatch(/Open 5\d{4}\/udp in any firewall before h2/);
  const stored = JSON.stringify(await readAll(world.store, { prefix: stateRoot }));
  expect(stored + notes).not.toContain(privateKey);
  expect(await all()).toMatchObject([{ name: 'laptop', host: 'h2', state: 'idle' }]);
});

it('prints a QR code instead of the file', async () => {
  const { file } = await add('phone', { qr: true });
  expect(file).toMatch(/^([█▀▄ ]{60,80}\n){30,40}$/);
});

it('keeps the devices of a network on one host and port, and networks on different ports', async () => {
  await world.network('n2', 'lab');
  await add('a', { host: 'h1', port: 4_500 });
  await add('b');
  expect((await all()).map(({ host, port }) => `${host}:${port}`)).toEqual(['h1:4500', 'h1:4500']);
  await expect(add('c', { port: 4_501 })).rejects.toThrow('all of them share it');
  await expect(add('c', { host: 'h1', port: 4_500 }, 'lab')).rejects.toMatchObject({
    code: 'port_in_use',
  });
});

it('refuses what would confuse two endpoints', async () => {
  await world.attach('shop', 'h1', { name: 'web', service: 'front' });
  const results = await Promise.allSettled(
    ['a', 'b'].map((name) => add(name, { publicKey: keyOf('own') })),
  );
  expect(results).toMatchObject([{}, { reason: { message: expect.stringContaining('this key') } }]);
  for (const name of ['a', 'web', 'front'])
    await expect(add(name)).rejects.toMatchObject({ code: 'endpoint_name_taken' });
  await expect(add('c', { publicKey: keyOf('h2') })).rejects.toThrow('the key of host h2');
  await expect(add('c', { publicKey: 'abc' })).rejects.toMatchObject({ code: 'invalid_request' });
  await expect(add('c', { label: { 'skein.service': 'front' } })).rejects.toThrow('containers');
  await expect(remove('web')).rejects.toMatchObject({ code: 'device_not_found' });
  expect(await all()).toHaveLength(1);
});

it('needs the role operator, a network that is not fenced, and a host that is able', async () => {
  await expect(device.add(gateway.session('viewer'), 'shop', 'a', {})).rejects.toMatchObject({
    code: 'forbidden',
  });
  await world.network('n2', 'fenced', { onHostLoss: 'fence' });
  await expect(add('a', {}, 'fenced')).rejects.toThrow('is fenced');
  await world.host('h3');
  await expect(add('a', { host: 'h3' })).rejects.toThrow('h3');
  world.agent('h1').hasWireguard = false;
  await expect(add('a', { host: 'h1' })).rejects.toMatchObject({ code: 'program_failed' });
  expect(await all()).toEqual([]);
});

it('succeeds in a removal only when the host has confirmed it', async () => {
  for (const name of ['a', 'b', 'c']) await add(name);
  await remove('A');
  expect(peersAt('h2')).toHaveLength(2);
  world.agent('h2').isSilent = true;
  await expect(remove('b')).rejects.toThrow('its host h2 has not confirmed');
  await world.domain.registry.takeDown([{ host: 'h2', reason: 'it is silent' }]);
  expect(await all()).toMatchObject([{ name: 'c', state: 'unknown' }]);
  await expect(remove('c')).rejects.toThrow('its host h2 has not confirmed');
});

it('keeps a device through a reboot of its host', async () => {
  await add('laptop');
  const before = await all();
  await world.host('h2', { features, bootId: 'boot-2' });
  await settled();
  expect(await all()).toEqual(before);
});

it('lets the name of a device enter elsewhere after its lost host is removed', async () => {
  await add('laptop', { host: 'h1' });
  world.agent('h1').isSilent = true;
  await world.domain.registry.takeDown([{ host: 'h1', reason: 'it is off' }]);
  await world.domain.removal.remove('h1', context());
  await add('laptop');
  expect(await all()).toMatchObject([{ name: 'laptop', host: 'h2', state: 'idle' }]);
});

it('gives a container with the name or the labels of a device none of its rights', async () => {
  await add('laptop', { label: { team: 'dev' } });
  const rules = ['device=laptop', 'device=*,label:team=dev'].map((to) => ({ from: 'any', to }));
  await world.domain.policies.change({ network: 'shop', rules, waitMs: 300 }, context());
  const selectors = () => world.agent('h2').kept.toShare().endpoints[0]?.selectors ?? [];
  expect(selectors()).toHaveLength(2);
  await remove('laptop');
  await world.attach('shop', 'h2', { name: 'laptop', labels: { team: 'dev' } });
  expect(selectors()).toEqual([]);
});

it('lets doctor warn a week before an expiry, with commands that end the warning', async () => {
  const warnings = async () =>
    (await world.problems('device_expires')).map(({ detail }) => detail).join('\n');
  await add('later', { ttl: '8d' });
  await add('soon', { ttl: '6d', label: { team: 'dev' } });
  const renewal = advised('table/networks: skein device add --public-key', await warnings());
  const [name = '', , publicKey, , ttl] = renewal.split(' ').slice(4);
  expect((await add(name, { publicKey, ttl })).notes).toContain('soon may still enter');
  expect(await warnings()).toBe('');
  expect((await all())[1]).toMatchObject({ name: 'soon', labels: { team: 'dev' } });

  await remove('later');
  await add('job', { ttl: '1h' });
  expect(await warnings()).toBe('');
  await add('brief', { ttl: '2d' });
  world.wallNow = Date.now() + 3 * 86_400_000;
  expect((await all())[0]).toMatchObject({ name: 'brief', state: 'expired' });
  const removal = advised('table/networks: skein device remove', await warnings());
  await remove(removal.split(' ')[4] ?? '');
  expect(await warnings()).toBe('');
});

it.each([
  [' VPN.example.com\r\n', { hostAddress: 'vpn.example.com' }],
  ['vpn.example.com:443', { hostAddress: 'vpn.example.com', port: 443 }],
  ['2001:db8::1', { hostAddress: '2001:db8::1' }],
  ['[2001:db8::1]:443', { hostAddress: '2001:db8::1', port: 443 }],
])('reads the endpoint %j', (text, expected) => {
  expect(parseEndpoint(text)).toEqual(expected);
});

it.each(['', 'a b', 'a:0', 'a:70000', 'https://a', 'a\nPostUp = b'])(
  'refuses the endpoint %j',
  (text) => expect(() => parseEndpoint(text)).toThrow('--endpoint needs'),
);

it('removes expired devices when a container or a device needs an address, and no others', async () => {
  const subnets = [{ cidr: '10.9.0.0/29', gateway: '10.9.0.1', reserved: {} }];
  await world.network('n2', 'ci', { subnets });
  await add('staff', {}, 'ci');
  for (const run of [1, 2, 3, 4]) await add(`run-${run}`, { ttl: `${run}h` }, 'ci');
  const start = () => world.attach('ci', 'h1');
  await expect(start()).rejects.toMatchObject({ code: 'pool_exhausted' });
  world.wallNow = Date.now() + 3.5 * 3_600_000;
  await Promise.all([start(), start()]);
  expect((await all()).map(({ name }) => name)).toEqual(['run-3', 'run-4', 'staff']);
  await add('run-5', {}, 'ci');
  await expect(start()).rejects.toMatchObject({ code: 'pool_exhausted' });
  expect((await all()).map(({ name }) => name)).toEqual(['run-4', 'run-5', 'staff']);
});

it('gives the name or the key of an expired device to a new one, at the same host and port', async () => {
  await add('job', { ttl: '1h', host: 'h1', port: 4_500, label: { team: 'ops' } });
  await expect(add('job')).rejects.toMatchObject({ code: 'endpoint_name_taken' });
  world.wallNow = Date.now() + 2 * 3_600_000;
  await add('job', { ttl: '3h', publicKey: keyOf('runner') });
  expect(await all()).toMatchObject([{ name: 'job', host: 'h1', port: 4_500 }]);
  expect((await all())[0]?.labels).toEqual({});
  world.wallNow += 2 * 3_600_000;
  await add('next', { publicKey: keyOf('runner') });
  expect(await all()).toMatchObject([{ name: 'next', host: 'h1', port: 4_500 }]);
});

it('does not give the name of a stopped container to a device', async () => {
  await world.host('h1', { features });
  const place = { host: 'h1', network: 'shop', endpointId: 'stopped', waitMs: 300 };
  await world.domain.ownEndpoints.attach({ ...place, name: 'db' }, context());
  await world.stop('stopped');
  await expect(add('db')).rejects.toThrow("has a stopped container 'db'");
});

it('names the devices that go with their host', async () => {
  await add('laptop', { host: 'h1' });
  await world.domain.registry.takeDown([{ host: 'h1', reason: 'it is lost' }]);
  gateway.moreHandlers['remove-host'] = () => world.domain.removal.remove('h1', context());
  const session = gateway.session();
  await removeHost(session, 'h1', { yes: true });
  expect(session.out.text).toContain('entered through h1, and are removed too: shop/laptop.');
  const line = advised('host/host: skein device add', session.out.text);
  expect(line).toBe('skein device add');
  expect((await add('laptop')).notes).toContain('laptop may enter shop through h2');
});
