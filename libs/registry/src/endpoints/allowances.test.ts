// Further addresses of endpoints and routes through them, from the request to the store and the shares.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type AddressRecord, type NetworkChange } from '@skein/contracts';
import { address, sortableAddress } from '@skein/ip';
import { settled } from '../../test/records';
import { refusalOf } from '../../test/refusal';
import { context, World } from '../../test/world';

let world: World;
const vip = '10.1.0.2';
const asked = { network: 'web', waitMs: 50 };
const attach = async (host: string, name: string, fields: object = {}) =>
  (await world.attach('web', host, { name, ...fields })).endpoints[0]!;
const allow = (endpoint: string, allowedAddresses: string[]) =>
  world.domain.allowances.set({ ...asked, endpoint, allowedAddresses }, context());
const detach = (endpoint: string) =>
  world.domain.detachments.delete({ ...asked, endpoint }, context());
const update = (change: NetworkChange) =>
  world.domain.networkUpdates.update({ ...asked, change }, context());
const shareOf = (host: string) => world.agent(host).kept.toShare();

async function recordOf(text: string): Promise<AddressRecord> {
  return JSON.parse(
    (await world.store.get(keys.address('n1', sortableAddress(address(text)))))!.value,
  );
}

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web', {
    subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }],
  });
  for (const id of ['h1', 'h2']) await world.host(id, { features: ['routing'] });
});
afterEach(() => world.close());

it('stores allowed addresses in one form, and tells other hosts only the floating ones', async () => {
  await attach('h2', 'other', { addresses: ['10.1.0.50'] });
  const typed = [' 192.168.7.0/24, FD00:0::1 ', `${vip}/32`, vip];
  const { allowedAddresses } = await attach('h1', 'a', { allowedAddresses: typed });
  expect(allowedAddresses).toEqual([vip, '192.168.7.0/24', 'fd00::1/128']);
  const item = (host: string) => shareOf(host).endpoints.find(({ name }) => name === 'a');
  expect([item('h1')?.allowedAddresses, item('h2')?.allowedAddresses]).toEqual([
    allowedAddresses,
    [vip],
  ]);
  expect(shareOf('h2').networks[0]?.hasFloatingAddresses).toBe(true);
  await allow('a', []);
  expect(shareOf('h2').networks[0]?.hasFloatingAddresses).toBeUndefined();
});

it.each([
  ['10.1.0.1', 'address_reserved'],
  ['10.1.0.255', 'address_reserved'],
  ['10.1.0.50', 'address_taken'],
  ['10.1.0.0/25', 'invalid_request'],
  ['10.1.0.100/24', 'invalid_request'],
  ['169.254.83.107', 'invalid_request'],
  ['1.2.3.4 } accept', 'invalid_request'],
  [Array.from({ length: 160 }, (_, at) => `10.2.0.${at}`).join(), 'limit_reached'],
])('refuses to allow %s', async (text, code) => {
  await attach('h2', 'other', { addresses: ['10.1.0.50'] });
  expect((await refusalOf(attach('h1', 'a', { allowedAddresses: [text] }))).code).toBe(code);
  await attach('h1', 'a');
  expect((await refusalOf(allow('a', [text]))).code).toBe(code);
});

describe('a floating address', () => {
  const member = { allowedAddresses: [vip] };

  it('is held until the last endpoint of its group is silent', async () => {
    const endpoints = ['a', 'b'].map((name) => ({ host: 'h1', name, ...member }));
    const made = await world.domain.attachments.create({ ...asked, endpoints }, context());
    expect(made.endpoints.map(({ addresses }) => addresses[0])).toEqual([
      '10.1.0.3/24',
      '10.1.0.4/24',
    ]);
    const c = await attach('h2', 'c', member);
    expect((await refusalOf(attach('h1', 'x', { addresses: [vip] }))).code).toBe(
      'address_reserved',
    );
    world.agent('h2').isSilent = true;
    await detach('a');
    await allow('b', []);
    await detach('c');
    expect(await recordOf(vip)).toMatchObject({ state: 'held', floating: [c.id] });
    const cause = { request: 'r', at: 0 };
    await world.ipam.send('n1', { kind: 'release', endpointIds: [c.id], cause });
    expect((await attach('h1', 'x', { addresses: [vip] })).addresses).toEqual([`${vip}/24`]);
  });

  it('stays held while the host has not closed the filter', async () => {
    await attach('h1', 'a', member);
    world.agent('h1').isSilent = true;
    expect((await allow('a', [])).behind).toEqual(['h1']);
    expect((await recordOf(vip)).state).toBe('held');
  });

  it('needs the feature on all hosts of the network, also on later ones', async () => {
    await world.host('h3');
    await attach('h3', 'old', { addresses: ['10.1.0.50'] });
    expect((await refusalOf(attach('h1', 'a', member))).facts).toMatchObject({ hosts: ['h3'] });
    await detach('old');
    await attach('h1', 'a', member);
    expect((await refusalOf(attach('h3', 'old'))).code).toBe('feature_missing');
  });
});

it('follows the label of a container while the network permits it', async () => {
  const { id } = await attach('h1', 'a', { labels: { 'skein.allow-address': '10.1.0.100' } });
  const shown = async () => {
    await world.domain.allowances.followLabels();
    await settled();
    return world.domain.queries.endpoint(world.view.state.endpoint(id)!);
  };
  expect((await shown()).addressLabelFault).toContain('--allows-address-labels');
  expect((await shown()).allowedAddresses).toBeUndefined();
  await update({ allowsAddressLabels: true });
  expect((await shown()).allowedAddresses).toEqual(['10.1.0.100']);
  expect((await refusalOf(allow('a', []))).message).toContain('change the container');
  await update({ allowsAddressLabels: false });
  expect((await shown()).allowedAddresses).toBeUndefined();
});

describe('a route', () => {
  const prefix = '192.168.7.0/24';
  const routes = () => shareOf('h2').networks[0]?.routes;

  it('leads to the endpoint that has the name, and nowhere while none has it', async () => {
    await attach('h2', 'client');
    await attach('h1', 'vpn', { addresses: ['10.1.0.7'] });
    await update({ routes: { [prefix]: '10.1.0.7' } });
    expect(routes()).toEqual([{ prefix, gateway: '10.1.0.7' }]);
    await detach('vpn');
    await attach('h1', 'stranger', { addresses: ['10.1.0.7'] });
    expect(routes()).toBeUndefined();
    await attach('h1', 'vpn', { addresses: ['10.1.0.8'] });
    expect(routes()).toEqual([{ prefix, gateway: '10.1.0.8' }]);
    expect((await update({ routes: { [prefix]: null } })).network.routes).toBeUndefined();
  });

  it.each([
    [{ '10.1.0.0/25': 'vpn' }, 'needs no route'],
    [{ '0.0.0.0/0': 'vpn' }, '128.0.0.0/1'],
    [{ 'fd00::/64': 'vpn' }, 'no address of the family'],
    [{ [prefix]: 'nobody' }, 'not found'],
    [
      Object.fromEntries(
        Array.from({ length: 640 }, (_, at) => [`10.${2 + (at >> 8)}.${at % 256}.0/24`, 'vpn']),
      ),
      'limit is 64',
    ],
  ])('is refused (%#)', async (given, text) => {
    await attach('h1', 'vpn');
    expect((await refusalOf(update({ routes: given }))).message).toContain(text);
  });
});
