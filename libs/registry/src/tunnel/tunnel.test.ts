// Keys, rotations and the stages of encryption in the registry's domain, with agents whose answers the tests choose.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { elapsed } from '@skein/basics';
import {
  agentStatusContract,
  keys,
  networkSpecSchema,
  restoredMark,
  SkeinError,
  reportEndpointsContract,
  tunnelStatusContract,
  type TunnelStatus,
} from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';
import { KeyRotation } from './key-rotation';

const features = ['encryption', 'ports'];
const port = 51_830;
const keyOf = (start: string, slot: 0 | 1 = 0) => ({
  publicKey: `${start.padEnd(42, 'x')}A=`,
  slot,
});

let world: World;
let statuses: Record<string, Partial<TunnelStatus>>;

beforeEach(async () => {
  world = await World.open();
  statuses = {};
  world.askAgent = (async (contract: unknown, _: never, { instance }: { instance: string }) => {
    if (contract === agentStatusContract) return { bootId: 'boot-1' };
    if (contract === reportEndpointsContract) return {};
    if (contract !== tunnelStatusContract) throw new SkeinError('unavailable', 'no receiver');
    return {
      port,
      keys: [],
      unreached: [],
      usesOldKeyWith: [],
      encrypted: [],
      ...statuses[instance],
    };
  }) as World['askAgent'];
  await world.network('n1', 'web');
  for (const id of ['h1', 'h2', 'h3']) {
    await world.host(id, { features });
    await publish(id, [keyOf(id)]);
  }
  for (const id of ['h1', 'h2']) await world.attach('web', id);
  start();
});

afterEach(async () => {
  stop();
  await world.close();
});

function start(): void {
  world.domain.stages.start();
  world.domain.keyRotation.start();
}

function stop(): void {
  world.domain.stages.stop();
  world.domain.keyRotation.stop();
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await elapsed(systemTime, 10);
  await settled();
}

const keysOf = (id: string) =>
  world.view.state.host(id)?.tunnel?.keys.map((key) => key.publicKey) ?? [];
const peersOf = (id: string) =>
  world
    .agent(id)
    .kept.toShare()
    .peers?.map((peer) => peer.id)
    .sort();
const network = () => world.view.state.network('n1');

function publish(host: string, all: ReturnType<typeof keyOf>[], replaces = keysOf(host)) {
  return world.domain.hostKeys.publish({ host, port, keys: all, replaces }, context());
}

function update(encrypted: boolean, waitMs = 20_000) {
  const request = { network: 'web', change: { encrypted }, waitMs };
  return world.domain.networkUpdates.update(request, context(30_000));
}

describe('peers', () => {
  it('are the hosts of encrypted networks, and a removed host is none at once', async () => {
    expect(peersOf('h1')).toEqual(['h1']);
    await update(true);
    expect(['h1', 'h3'].map(peersOf)).toEqual([['h1', 'h2'], ['h3']]);
    await world.domain.registry.takeDown([{ host: 'h2', reason: 'test' }]);
    world.now += 60_000;
    await world.domain.removal.remove('h2', context());
    await settled();
    expect(peersOf('h1')).toEqual(['h1']);
  });

  it('without a handshake are behind in the answer to an attach', async () => {
    await update(true);
    statuses['h3'] = { unreached: ['h2'] };
    expect(await world.attach('web', 'h3')).toMatchObject({
      behind: ['h2'],
      hostFaults: [{ host: 'h2', message: expect.stringContaining('51830 and 51831') }],
    });
  });
});

describe('a published key', () => {
  it("is refused if it has the address of another host's key", async () => {
    const clashing = { publicKey: `${keyOf('h1').publicKey.slice(0, 41)}yA=`, slot: 0 as const };
    await expect(publish('h2', [clashing])).rejects.toMatchObject({ code: 'host_conflict' });
    await expect(publish('h2', [keyOf('h1')])).rejects.toMatchObject({ code: 'host_conflict' });
  });

  it('does not come back with a late request', async () => {
    await publish('h1', [keyOf('later')]);
    await expect(publish('h1', [keyOf('h1')], [])).rejects.toMatchObject({
      code: 'precondition_failed',
    });
  });

  it('is marked for rotation at its age', async () => {
    const { view, feeds, hostKeys } = world.domain;
    const time = { ...systemTime, wallMs: () => world.now };
    world.now += 100;
    await publish('h1', [keyOf('young')]);
    const dependencies = { view, feeds, keys: hostKeys, time, logger: silentLogger };
    const rotation = new KeyRotation({
      ...dependencies,
      messenger: null as never,
      maxKeyAgeMs: 100,
    });
    rotation.start();
    const states = () => rotation.list({ limit: 9 }).keys.map(({ state }) => state);
    await until(() => states().includes('due'));
    rotation.stop();
    expect(states()).toEqual(['current', 'due', 'due']);
  });

  it('replaces the old one when the peers have left that, also under the next registry', async () => {
    await update(true);
    statuses['h2'] = { usesOldKeyWith: ['h1'] };
    await publish('h1', [keyOf('h1'), keyOf('new', 1)]);
    const listed = () => world.domain.keyRotation.list({ limit: 1 }).keys[0];
    await until(() => listed()?.waitsFor?.includes('h1') !== true);
    expect(listed()).toMatchObject({ state: 'rotating', waitsFor: ['h2'] });
    stop();
    (await world.takeOver()).feeds.stop();
    for (const id of ['h1', 'h2']) world.heartbeat(id);
    statuses['h2'] = {};
    start();
    await until(() => keysOf('h1').length === 1);
    expect(keysOf('h1')).toEqual([keyOf('new').publicKey]);
  });
});

it('keeps an old key for a peer that is down, while its kernel makes handshakes', async () => {
  await update(true);
  await world.domain.registry.takeDown([{ host: 'h2', reason: 'test' }]);
  world.now += 5 * 60_000;
  await publish('h1', [keyOf('h1'), keyOf('new', 1)]);
  const awaited = () => world.domain.keyRotation.list({ limit: 1 }).keys[0]?.waitsFor;
  await until(() => awaited()?.includes('h1') !== true);
  expect(awaited()).toEqual(['h2']);
  statuses['h1'] = { unreached: ['h2'] };
  await until(() => keysOf('h1').length === 1);
});

it('keeps an old key for five minutes for a peer that is off, since it may be rebooting', async () => {
  await update(true);
  await world.domain.registry.takeDown([{ host: 'h2', reason: 'test' }]);
  statuses['h1'] = { unreached: ['h2'] };
  await publish('h1', [keyOf('h1'), keyOf('new', 1)]);
  const awaited = () => world.domain.keyRotation.list({ limit: 1 }).keys[0]?.waitsFor;
  await until(() => awaited()?.includes('h1') !== true);
  expect(awaited()).toEqual(['h2']);
  world.now += 5 * 60_000;
  await until(() => keysOf('h1').length === 1);
});

describe('the stages', () => {
  it('lead to encryption and back, one at a time', async () => {
    const seen = new Set<string>();
    world.view.onChange(() => seen.add(`${network()?.encrypted} ${network()?.encryptionStage}`));
    const { network: on } = await update(true);
    expect(on.encryptedSince?.revision).toBe(on.revision - 1);
    expect((await update(false)).network.encryptedSince).toBeUndefined();
    expect([...seen]).toEqual([
      ...['true preparing', 'true moving', 'true closing', 'true undefined'],
      ...['false moving', 'false preparing', 'false undefined'],
    ]);
  });

  it('wait for handshakes and for a host that is down, and the next registry continues', async () => {
    statuses['h1'] = { unreached: ['h2'] };
    expect(await update(true, 500)).toMatchObject({
      network: { encryptionStage: 'preparing' },
      behind: ['h2'],
    });
    await world.domain.registry.takeDown([{ host: 'h1', reason: 'test' }]);
    expect(await update(true, 500)).toMatchObject({
      network: { encryptionStage: 'preparing' },
      behind: ['h1'],
    });
    stop();
    (await world.takeOver()).feeds.stop();
    statuses = {};
    start();
    await world.host('h1', { features });
    world.heartbeat('h2');
    await until(() => network()?.encryptedSince !== undefined);
  });

  it('do not begin with a host that is down or cannot encrypt', async () => {
    await world.host('h2', { features: [] });
    await expect(update(true)).rejects.toMatchObject({ code: 'feature_missing' });
    await world.host('h2', { features });
    await world.domain.registry.takeDown([{ host: 'h2', reason: 'test' }]);
    await expect(update(true)).rejects.toMatchObject({ code: 'host_not_up' });
  });
});

describe('an earlier release or state', () => {
  it('reads an encrypted network as such only if it is stored as `wireguard` (P9)', async () => {
    const spec = networkSpecSchema.parse({ name: 'db', encrypted: true });
    const { network: made } = await world.ipam.catalog.create(spec, context());
    await update(true);
    for (const id of [made.id, 'n1']) {
      const stored = JSON.parse((await world.store.get(keys.network(id)))?.value ?? '');
      expect(stored.encrypted).toBe('wireguard');
      expect(world.view.state.network(id)?.encrypted).toBe(true);
    }
  });

  it('has stored the option without effect, and it has none', async () => {
    await world.network('n2', 'old', { encrypted: true, vni: 2 });
    await settled();
    expect(world.view.state.network('n2')?.encrypted).toBe(false);
  });

  it('of the store gets encryption and keys back from the hosts before any share is sent', async () => {
    const backup = await Promise.all(
      [keys.network('n1'), keys.host('h1')].map((key) => world.store.get(key)),
    );
    await update(true);
    await publish('h1', [keyOf('later', 1)]);
    statuses['h1'] = { keys: [keyOf('later', 1)], encrypted: [{ id: 'n1' }] };
    const agent = world.agent('h2');
    const [program, sent] = [agent.program.bind(agent), new Set<string>()];
    agent.program = (push) => {
      const reply = program(push);
      sent.add(
        `${agent.kept.get('networks', 'n1')?.encrypted} ${agent.kept.get('peers', 'h1')?.keys[0]?.slot}`,
      );
      return reply;
    };
    const puts = backup.map((kv) => ({ type: 'put' as const, key: kv!.key, value: kv!.value }));
    await world.store.txn({ success: [...puts, ...restoredMark.failure] });
    await settled();
    await until(() => !world.view.isRestored && sent.size > 0);
    expect([...sent]).toEqual(['true 1']);
    await until(() => network()?.encryptedSince !== undefined);
    expect([...sent]).toEqual(['true 1']);
  });
});
