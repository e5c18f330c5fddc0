// The commands for records, with the gateway's controllers and the registry in one process.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { recordLimits } from '@skein/share';
import { features, World } from '../../../../libs/registry/test/world';
import { GatewayInProcess } from '../../test/gateway-in-process';
import * as record from './record';

let world: World;
let gateway: GatewayInProcess;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'shop');
  await world.host('h1', { features });
  await world.attach('shop', 'h1', { name: 'web' });
  gateway = new GatewayInProcess(world);
});
afterEach(() => world.close());

async function add(name: string, ...targets: string[]): Promise<string> {
  const session = gateway.session('operator');
  await record.add(session, 'shop', name, targets, {});
  return session.out.text;
}

async function list(): Promise<string> {
  const session = gateway.session('viewer');
  await record.list(session, 'shop');
  return session.out.text;
}

const remove = (...names: string[]) => record.remove(gateway.session(), 'shop', names, {});
const recordsAt = (host: string) => world.agent(host).kept.toShare().records ?? [];

it('adds, replaces, lists and removes a record, and answers when the hosts have it', async () => {
  const values = { NAME: 'db', TARGET: 'web' };
  const [name = '', target = ''] = advised('record/record: skein record add', await list(), values)
    .split(' ')
    .slice(4);
  expect(await add(name, target)).toMatch(/^\+ db → web\nshop has 1 record/);
  expect(recordsAt('h1')).toEqual([{ id: 'n1/db', targets: ['web'] }]);
  expect(await add('db', '192.0.2.7')).toContain('- db → web\n+ db → 192.0.2.7');
  expect(await list()).toMatch(/db +192\.0\.2\.7/);
  await remove('DB.');
  expect(recordsAt('h1')).toEqual([]);
  await expect(remove('db')).rejects.toMatchObject({ code: 'record_not_found' });
});

it('reads names and targets as people type them', async () => {
  await add('*.bücher.example', '192.0.2.2', '2001:db8::1');
  expect(await add('\ufeff *.BÜCHER.Example.\r\n', '2001:DB8:0::1, 192.0.2.2 ')).toContain(
    'nothing to change',
  );
  expect(await list()).toContain('*.xn--bcher-kva.example');
});

it.each([
  ['https://a.example', ['web'], 'no scheme, port or path'],
  ['a.*.example', ['web'], 'expected a name such as'],
  ['*', ['web'], 'expected a name such as'],
  ['a'.repeat(64), ['web'], '63 between two dots'],
  ['10.0.0.1', ['web'], 'cannot end with a number'],
  ['localhost', ['web'], 'the local machine'],
  ['a.skein.internal', ['web'], 'leave out skein.internal'],
  ['a', ['web:80'], 'no scheme, port or path'],
  ['a', ['*.example'], 'only the name can be a wildcard'],
  ['a', ['10.0.0.256'], "Invalid target '10.0.0.256'"],
  ['a', ['web', '10.0.0.1'], 'one name, or up to 8 addresses'],
  ['a', [' '], 'one name, or up to 8 addresses'],
  ['a', ['a.shop'], 'a loop: a → a'],
  ['*.example.com', ['lb.example.com'], '*.example.com also matches the target'],
])('refuses %s → %j', async (name, targets, reason) => {
  await expect(add(name, ...targets)).rejects.toThrow(reason);
  expect(recordsAt('h1')).toEqual([]);
});

it('refuses a loop that two requests, or a removal, would form', async () => {
  const results = await Promise.allSettled([add('a', 'b'), add('b', 'a')]);
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  await add('lb.example.com', 'web');
  await add('*.example.com', 'lb.example.com');
  await expect(remove('lb.example.com')).rejects.toThrow('a loop');
});

it('warns of a name that a container has, and of a target that nothing has', async () => {
  expect(await add('web', '192.0.2.7')).toContain('which wins over the record');
  expect(await add('www', 'wbe')).toContain('does not resolve until network shop has a wbe');
  expect(await add('shop.example.com', 'web')).not.toContain('warning');
});

it('takes as many records as its limit, and no more', async () => {
  const { changesOfRequest, recordsOfNetwork } = recordLimits;
  const { api } = gateway.session();
  for (let start = 0; start < recordsOfNetwork; start += changesOfRequest) {
    const add = Array.from({ length: changesOfRequest }, (_, at) => ({
      name: `r${start + at}.example.com`,
      targets: ['web'],
    }));
    await api.post('/v1/networks/{network}/records', { add }, { network: 'shop' });
  }
  await expect(add('more', 'web')).rejects.toThrow('the limit is 10,000');
  expect(recordsAt('h1')).toHaveLength(recordsOfNetwork);
  expect((await list()).match(/example/g)).toHaveLength(recordsOfNetwork);
}, 60_000);
