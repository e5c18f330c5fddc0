// Which hosts talk in clear, which relay, and how two hosts with one address are told apart.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keys, storedHostSchema } from '@skein/contracts';
import { isIndirect } from '@skein/share';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';
import { checkNewHost } from '../joining/join-check';

const features = ['encryption'];
const outside = '198.51.100.7';
let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.host('h1', { features });
});
afterEach(() => world.close());

const recordOf = (id: string) => world.view.state.host(id)!;
const isClear = (one: string, other: string): boolean =>
  !isIndirect(recordOf(one), recordOf(other));
const atHome = (id: string, last = id.slice(1), fields: object = {}) =>
  world.host(id, { features, vtep: `192.168.1.${last}`, publicAddress: outside, ...fields });
const report = (host: string, ...neighbors: string[]): Promise<void> =>
  world.domain.sites.report({ host, addresses: [], relays: [], neighbors }, context());

it('lets hosts behind one NAT talk in clear only when each has answered each', async () => {
  for (const id of ['h2', 'h3', 'h4']) await atHome(id);
  await report('h2', 'h3', 'h4');
  expect(isClear('h2', 'h3')).toBe(false);
  await report('h3', 'h2');
  await report('h4', 'h2');
  expect([isClear('h2', 'h3'), isClear('h2', 'h4')]).toEqual([true, false]);
  await report('h3', 'h4');
  await report('h4', 'h2', 'h3');
  expect([isClear('h2', 'h4'), isClear('h3', 'h4')]).toEqual([true, true]);
});

it('keeps a site through a new public address, but takes no old answer for a moved host', async () => {
  for (const id of ['h2', 'h3']) await atHome(id);
  await Promise.all([report('h2', 'h3'), report('h3', 'h2')]);
  const moved = { publicAddress: '198.51.100.8' };
  for (const id of ['h2', 'h3']) await atHome(id, undefined, moved);
  expect(isClear('h2', 'h3')).toBe(true);
  world.now += 1;
  await atHome('h2', '20', moved);
  await report('h2', 'h3');
  expect(isClear('h2', 'h3')).toBe(false);
});

it.each([
  ['behind two NATs', { publicAddress: '198.51.100.8' }],
  ['one of which is told so', { isTunnelOnly: true }],
])('keeps the tunnel between neighbors %s', async (_, fields) => {
  await atHome('h2');
  await atHome('h3', undefined, fields);
  await Promise.all([report('h2', 'h3'), report('h3', 'h2')]);
  expect(isClear('h2', 'h3')).toBe(false);
});

it('keeps the site of hosts that an earlier release has stored', async () => {
  for (const id of ['h2', 'h3']) await atHome(id);
  const [one, other] = ['h2', 'h3'].map((id) => {
    const { site: _, ...stored } = recordOf(id);
    return storedHostSchema.parse(stored);
  });
  expect(isIndirect(one!, other!)).toBe(false);
  expect(one?.site).toBe(outside);
});

it('gives the second host with an address a stand-in, unless no NAT is between them', async () => {
  for (const id of ['h2', 'h3', 'h2', 'h3']) await atHome(id, '10');
  const { standIn } = recordOf('h3');
  expect([recordOf('h2').standIn, standIn]).toEqual([undefined, expect.stringMatching(/^252\./)]);
  expect(world.view.state.shareOf('h3').hosts).toMatchObject([{ id: 'h3', vtep: standIn }]);
  expect(world.view.state.peers.itemFor('h2', 'h3')?.gossip).toBe(`${standIn}:7946`);
  const asked = { token: 'any', host: 'h4', vtep: recordOf('h1').vtep };
  await expect(checkNewHost(world.domain, asked, context())).rejects.toThrow('already uses');
  const checked = checkNewHost(world.domain, { ...asked, publicAddress: outside }, context());
  await expect(checked).resolves.toMatchObject({ needsTunnel: true });
});

it('makes a relay of a manager while there are sites, unless an operator has refused that', async () => {
  const managers = new Set(['h1']);
  world.managers = { isListed: (id: string) => managers.has(id) } as World['managers'];
  await world.takeOver();
  const isRelayAfterHeartbeat = async (): Promise<boolean> => {
    world.domain.sites.heard({ host: 'h1', opinions: [] } as never, context());
    await settled();
    return recordOf('h1').isRelay === true;
  };
  expect(await isRelayAfterHeartbeat()).toBe(false);
  await world.store.put({
    key: keys.host('h2'),
    value: JSON.stringify({ ...recordOf('h1'), id: 'h2', name: 'h2', publicAddress: outside }),
  });
  await settled();
  expect(await isRelayAfterHeartbeat()).toBe(true);
  managers.clear();
  expect(await isRelayAfterHeartbeat()).toBe(false);
  managers.add('h1');
  await world.domain.sites.setRelay({ host: 'h1', isRelay: false }, context());
  expect(await isRelayAfterHeartbeat()).toBe(false);
});
