// Changes of a network in use, through the real catalog of ipam, and the options of new networks.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { featureNeeds, keys, networkSpecSchema, type NetworkChange } from '@skein/contracts';
import { settled } from '../../test/records';
import { refusalOf } from '../../test/refusal';
import { context, World } from '../../test/world';
import { putHost, recordOf } from '../hosts/host-record';

let world: World;
const update = (change: NetworkChange, ifRevisions?: number[]) =>
  world.domain.networkUpdates.update(
    { network: 'web', change, ifRevisions, waitMs: 50 },
    context(),
  );
const refused = async (change: NetworkChange) => (await refusalOf(update(change))).toBody();
const onHost = (id: string) => world.agent(id).kept.toShare().networks[0];
const attachOwn = (host: string) =>
  world.domain.ownEndpoints.attach(
    { host, network: 'web', endpointId: `of-${host}`, engine: 'docker', waitMs: 50 },
    context(),
  );

async function markDown(id: string): Promise<void> {
  const record = { ...recordOf(world.view.state.host(id)!), state: 'down' as const };
  await world.store.txn({ success: [putHost(record)] });
  await settled();
}

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web', { labels: { team: 'a', old: 'x' } });
  await world.host('h1', { features: ['fencing', 'outbound'], labels: { zone: 'a' } });
  await world.host('h2', { labels: { zone: 'b' }, underlayMtu: 1_400 });
  await world.attach('web', 'h1');
});
afterEach(() => world.close());

describe('an update of a network', () => {
  it('has reached the hosts when it returns, and can be undone without a trace', async () => {
    const before = await world.store.get(keys.network('n1'));
    const made = await update({ mtu: 1_300, outbound: true, labels: { team: 'b', old: null } });
    expect(made).toMatchObject({ behind: [], network: { mtu: 1_300, outbound: true } });
    expect(made.network.labels).toEqual({ team: 'b' });
    expect(onHost('h1')).toMatchObject({ mtu: 1_300, outbound: true });
    await update({ mtu: null, outbound: false, labels: { team: 'a', old: 'x' } });
    expect(onHost('h1')).toMatchObject({ mtu: 1_450 });
    const after = await world.store.get(keys.network('n1'));
    expect(JSON.parse(after!.value)).toEqual(JSON.parse(before!.value));
  });

  it('writes nothing if nothing changes, and compares the revision', async () => {
    const { revision } = (await update({ mtu: 1_300 })).network;
    expect((await update({ mtu: 1_300 }, [revision])).network.revision).toBe(revision);
    expect((await refusalOf(update({}, [revision - 1]))).code).toBe('precondition_failed');
  });

  it('lists hosts that are behind', async () => {
    world.agent('h1').isSilent = true;
    expect((await update({ mtu: 1_300 })).behind).toEqual(['h1']);
  });

  it('names the hosts that lack a feature, or whose underlay is too small', async () => {
    await world.attach('web', 'h2');
    const facts = { hosts: ['h2'] };
    expect(await refused({ outbound: true })).toMatchObject({ code: 'feature_missing', facts });
    const message = expect.stringContaining('1350 at most');
    expect(await refused({ mtu: 1_450 })).toMatchObject({ field: 'mtu', message, facts });
  });

  it('makes an attach fail that was planned before it', async () => {
    world.ipam.before = async () => {
      world.ipam.before = () => undefined;
      await update({ outbound: true });
    };
    expect((await refusalOf(world.attach('web', 'h2'))).code).toBe('feature_missing');
  });

  it('refuses an MTU that turns IPv6 off, and outbound traffic of an internal network', async () => {
    const subnets = [{ cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} }];
    await world.network('n1', 'web', { subnets, internal: true });
    expect(await refused({ mtu: 1_279 })).toMatchObject({ field: 'mtu' });
    expect(await refused({ outbound: true })).toMatchObject({ field: 'outbound' });
  });
});

describe('the label hosts', () => {
  it('cannot exclude a host with containers in the network', async () => {
    await attachOwn('h2');
    const refusal = { code: 'network_in_use', facts: { hosts: ['h2'] } };
    expect(await refused({ labels: { hosts: 'zone=a' } })).toMatchObject(refusal);
    expect((await update({ labels: { hosts: 'zone=b' } })).behind).toEqual([]);
  });

  it('excludes a container whose attach was planned before', async () => {
    await world.host('h1', {
      features: featureNeeds.map(({ feature }) => feature),
      labels: { zone: 'a' },
    });
    world.ipam.before = async () => {
      world.ipam.before = () => undefined;
      await update({ labels: { hosts: 'zone=b' } });
    };
    expect((await refusalOf(attachOwn('h1'))).code).toBe('host_not_enrolled');
  });
});

describe('a new fence', () => {
  const pending = { onHostLoss: 'keep', isFencePending: true };

  it('frees no address before every host has programmed it', async () => {
    await world.attach('web', 'h2');
    world.agent('h2').isSilent = true;
    expect(await update({ onHostLoss: 'fence' })).toMatchObject({
      behind: ['h2'],
      network: pending,
    });
    expect(onHost('h1')?.onHostLoss).toBe('fence');
    await markDown('h2');
    expect(await update({ onHostLoss: 'fence' })).toMatchObject({
      behind: ['h2'],
      network: pending,
    });
    world.agent('h2').isSilent = false;
    await world.host('h2');
    const { network } = await update({ onHostLoss: 'fence' });
    expect([network.onHostLoss, network.isFencePending]).toEqual(['fence', undefined]);
    await update({ onHostLoss: 'keep' });
    expect(onHost('h1')?.onHostLoss).toBeUndefined();
  });

  it('is refused while a host is down, and waits for one that only holds addresses', async () => {
    await world.attach('web', 'h2', { name: 'lost' });
    await markDown('h2');
    expect(await refused({ onHostLoss: 'fence' })).toMatchObject({ code: 'host_not_up' });
    await world.domain.detachments.delete(
      { network: 'web', endpoint: 'lost', waitMs: 0 },
      context(),
    );
    expect((await refused({ onHostLoss: 'fence' })).message).toContain('h2 has detached endpoints');
    world.agent('h2').isSilent = true;
    await world.host('h2');
    expect(await update({ onHostLoss: 'fence' })).toMatchObject({
      behind: ['h2'],
      network: pending,
    });
  });
});

it.each([
  [{}, { multicast: true, services: 'vip', outbound: true }],
  [{ multicast: false, services: 'dns', outbound: false }, { multicast: false }],
  [{ internal: true }, { multicast: true, services: 'vip' }],
])('gives a new network with %j the defaults %j', async (given, wanted) => {
  const { catalog } = world.ipam;
  await catalog.defaults({ change: { multicast: true, hostAccess: true } }, context());
  await catalog.defaults(
    { change: { services: 'vip', outbound: true, hostAccess: false } },
    context(),
  );
  const spec = networkSpecSchema.parse({ name: 'new', ...given });
  const { multicast, services, outbound, hostAccess } = (await catalog.create(spec, context()))
    .network;
  expect({ multicast, services, outbound, hostAccess }).toEqual(wanted);
});
