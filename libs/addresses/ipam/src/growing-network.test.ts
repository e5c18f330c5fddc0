// Restrictions for new subnets: the MTU of the network, and other networks of the same containers.

import { describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { cause, FixtureStore } from '../test/fixture';
import { planSubnetAddition } from './network-plan';
import { defaultPools } from './subnet-plan';

describe('the MTU of a network', () => {
  it.each([
    [1_279, undefined, 'fd00::/64', 'mtu'],
    [1_279, ['ipv4', 'ipv6'] as const, '10.1.0.0/24', 'mtu'],
    [1_280, undefined, 'fd00::/64', undefined],
    [576, undefined, '10.1.0.0/24', undefined],
  ])('of %i with families %j and %s', (mtu, families, text, field) => {
    const wish = { id: 'n', name: 'n', mtu, families, subnets: [{ cidr: text }] };
    const plan = new FixtureStore().plan(wish);
    expect(plan.ok ? undefined : plan.refusal.field).toBe(field);
  });

  it('excludes IPv6 if it is below 1280', () => {
    const store = new FixtureStore();
    store.create({ name: 'web', mtu: 1_000, subnets: [{ cidr: '10.1.0.0/24' }] });
    const network = store.content('web')!;
    const plan = planSubnetAddition(
      { cidr: 'fd00::/64' },
      { record: network.network, modRevision: network.networkRevision },
      { pools: defaultPools, cause, directory: store.directory() },
    );
    expect(plan).toMatchObject({
      refusal: { code: 'invalid_request', field: 'subnet.cidr', facts: { mtu: 1_000 } },
    });
  });
});

describe('adding a subnet', () => {
  it('refuses an overlap with a network of the same containers, even if the network may overlap others', () => {
    const store = new FixtureStore();
    store.create({ name: 'web', subnets: [{ cidr: '10.1.0.0/16' }] });
    store.create({ name: 'lab', subnets: [{ cidr: '10.9.0.0/24' }], allowOverlap: true });
    const lab = store.content('lab')!;
    const { revision } = store;
    const add = (...networkIds: string[]) =>
      planSubnetAddition(
        { cidr: '10.1.2.0/24' },
        { record: lab.network, modRevision: lab.networkRevision },
        {
          pools: defaultPools,
          cause,
          directory: store.directory(),
          sharedContainers: { networkIds: new Set(networkIds), checked: ['lab', 'web'], revision },
        },
      );
    expect(add('web')).toMatchObject({
      refusal: {
        code: 'subnet_overlap',
        field: 'subnet.cidr',
        facts: { cidr: '10.1.2.0/24', overlaps: '10.1.0.0/16', network: 'web' },
      },
    });
    const free = add();
    store.put(keys.endpoint('web', 'e1'), {});
    expect(free.ok && store.commit(free.reply.transaction).succeeded).toBe(false);
  });
});
