// The features of hosts: in their records, and as a condition for endpoints.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { hostProtocolVersion as protocolVersion, keys, type NetworkRecord } from '@skein/contracts';
import { networkRecord, settled } from '../../test/records';
import { refusalOf } from '../../test/refusal';
import { World } from '../../test/world';
import { putHost, recordOf } from './host-record';

let world: World;
const all = ['fencing', 'ipv6', 'multicast'];
const subnets = [
  { cidr: '10.1.0.0/16', gateway: '10.1.0.1', reserved: {} },
  { cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} },
];
const shown = (id: string) => world.domain.queries.host(world.view.state.host(id)!);

function mustRegister(features: string[] | undefined, version?: string): boolean {
  const programmed = { programmed: 0, digest: '', repairs: {}, opinions: [] };
  const heartbeat = {
    host: 'h1',
    bootId: 'boot-1',
    ...programmed,
    features,
    version,
    protocolVersion,
  };
  return world.domain.registry.heartbeat(heartbeat).registerAgain;
}

beforeEach(async () => {
  world = await World.open();
});
afterEach(() => world.close());

describe('the features of a host', () => {
  it('are those that it reports, also unknown ones', async () => {
    await world.host('h1', { features: ['ipv6', 'of-a-later-release'] });
    expect(shown('h1').features).toEqual(['ipv6', 'of-a-later-release']);
    expect(mustRegister(['ipv6', 'of-a-later-release'])).toBe(false);
  });

  it('are asked for again after a restore has brought back a record without them', async () => {
    await world.host('h1', { features: all });
    const { features: _, ...dropped } = recordOf(world.view.state.host('h1')!);
    await world.store.txn({ success: [putHost(dropped)] });
    await settled();
    expect(mustRegister(all)).toBe(true);
  });
});

describe('the version of a host', () => {
  it('is the one that it reports', async () => {
    await world.host('h1', { features: all, version: '0.7.0' });
    expect(shown('h1').version).toBe('0.7.0');
    expect(mustRegister(all, '0.7.0')).toBe(false);
  });

  it('is asked for again if the record has another one', async () => {
    await world.host('h1', { features: all });
    expect(mustRegister(all, '0.7.0')).toBe(true);
  });
});

describe.each<[string, Partial<NetworkRecord>]>([
  ['fencing', { onHostLoss: 'fence' }],
  ['multicast', { multicast: true }],
  ['ipv6', { subnets }],
])('a network that needs %s', (feature, fields) => {
  const others = all.filter((each) => each !== feature);
  beforeEach(() => world.network('n1', 'web', fields));

  it('gives the reason that the host has registered, until it registers without one', async () => {
    const missingFeatures = { [feature]: 'its own reason' };
    await world.host('h1', { features: others, missingFeatures });
    expect(shown('h1').missingFeatures).toEqual(missingFeatures);
    await expect(world.attach('web', 'h1')).rejects.toThrow(/: its own reason$/);
    await world.host('h1', { features: all });
    expect(shown('h1').missingFeatures).toBeUndefined();
  });

  it('refuses endpoints on a host without it, which other networks can still use', async () => {
    await world.network('n2', 'plain', { vni: 101 });
    await world.host('h1', { features: others });
    expect((await refusalOf(world.attach('web', 'h1'))).toBody()).toMatchObject({
      code: 'feature_missing',
      field: 'endpoints.0.host',
      message: expect.stringMatching(`^Host h1 lacks the feature ${feature}, .* web needs .*: .`),
      facts: { feature, hosts: ['h1'] },
    });
    expect((await world.attach('plain', 'h1')).endpoints).toHaveLength(1);
  });

  it('takes endpoints on a host that has it', async () => {
    await world.host('h1', { features: [feature] });
    await world.attach('web', 'h1');
    expect(world.view.state.endpointsOf('n1').size).toBe(1);
  });

  it('is a fault of a host that loses it while it has endpoints', async () => {
    await world.host('h1', { features: all });
    await world.attach('web', 'h1');
    expect(shown('h1').faults).toBeUndefined();
    await world.host('h1', { features: others });
    expect(shown('h1').faults).toMatchObject([{ network: 'web', code: 'feature_missing' }]);
  });
});

describe('an attach during which the network changes', () => {
  const changeTo = async (fields: Partial<NetworkRecord>): Promise<void> => {
    await world.network('n1', 'web');
    await world.host('h1', { features: ['fencing'] });
    world.ipam.before = async () => {
      world.ipam.before = () => undefined;
      const value = JSON.stringify(networkRecord('n1', 'web', fields));
      await world.store.put({ key: keys.network('n1'), value });
    };
  };

  it('is refused if the host lacks the feature of the new option', async () => {
    await changeTo({ subnets });
    expect((await refusalOf(world.attach('web', 'h1'))).code).toBe('feature_missing');
    expect(world.view.state.endpointsOf('n1').size).toBe(0);
  });

  it('succeeds otherwise', async () => {
    await changeTo({ onHostLoss: 'fence' });
    expect((await world.attach('web', 'h1')).endpoints).toHaveLength(1);
  });
});
