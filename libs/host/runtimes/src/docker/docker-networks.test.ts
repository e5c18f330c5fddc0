// The changes of an engine's network objects.

import { describe, expect, it } from '@jest/globals';
import type { WantedNetwork } from '../containers/networks/declarations';
import { keptLabel, planNetworks } from '../containers/networks/network-plan';
import { runtimeNetworkOf } from './docker-networks';
import { networkIdLabel, objectOf, type EngineNetwork } from './plugin-core';

const web: WantedNetwork = {
  id: 'n1',
  name: 'web',
  internal: false,
  labels: { tier: 'front' },
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1', reserved: {} }],
};
const kept: EngineNetwork = {
  id: 'obj',
  name: 'web',
  driver: 'skein',
  addressDriver: 'skein',
  internal: false,
  subnets: [{ cidr: '10.1.0.0/24' }],
  options: { net: 'n1' },
  labels: { tier: 'front', [keptLabel]: 'n1' },
};
const { [keptLabel]: _, ...userLabels } = kept.labels;
/** An object that a user created. */
const users = { ...kept, labels: userLabels };
const plan = (wanted: WantedNetwork[], found: EngineNetwork[]) =>
  planNetworks(wanted, found.map(runtimeNetworkOf)).map(({ remove, create, reason }) => ({
    remove: remove?.id,
    create: create && objectOf(create),
    reason,
  }));

describe('network objects', () => {
  it('are created for networks without one, with explicit subnets and the name and id of the network', () => {
    expect(plan([web], [])).toEqual([
      {
        reason: 'it was missing',
        create: {
          Name: 'web',
          CheckDuplicate: true,
          Driver: 'skein',
          Internal: false,
          EnableIPv4: true,
          EnableIPv6: false,
          Options: { net: 'n1' },
          Labels: { tier: 'front', [keptLabel]: 'n1' },
          IPAM: {
            Driver: 'skein',
            Options: { net: 'n1' },
            Config: [{ Subnet: '10.1.0.0/24', Gateway: '10.1.0.1' }],
          },
        },
      },
    ]);
  });

  it.each([
    [['10.1.0.0/24'], { EnableIPv4: true, EnableIPv6: false }],
    [['10.1.0.0/24', 'fd00:1::/64'], { EnableIPv4: true, EnableIPv6: true }],
    [['fd00:1::/64'], { EnableIPv4: false, EnableIPv6: true }],
  ])('with the subnets %j enable the address families of these', (cidrs, families) => {
    const subnets = cidrs.map((cidr) => ({
      cidr,
      gateway: cidr.replace(/0?\/.*/, '1'),
      reserved: {},
    }));
    expect(plan([{ ...web, subnets }], [])).toMatchObject([{ create: families }]);
  });

  it.each([
    ['that match the network', [kept]],
    ['that a user created for the network', [users]],
    ['that a user created beside ours', [kept, { ...users, id: 'mine', name: 'mine' }]],
    ['of other drivers', [kept, { ...kept, id: 'b', name: 'other', driver: 'bridge' }]],
    ['of another driver that have the name of the network', [{ ...users, driver: 'bridge' }]],
  ])('%s are not changed', (_what, found) => {
    expect(plan([web], found)).toEqual([]);
  });

  it.each([
    ['another subnet', { subnets: [{ cidr: '10.1.0.0/24' }, { cidr: '10.2.0.0/24' }] }],
    ['other labels', { labels: { [keptLabel]: 'n1' } }],
    ['another internal flag', { internal: true }],
  ])('with %s are replaced', (_what, difference) => {
    expect(plan([web], [{ ...kept, ...difference }])).toMatchObject([
      { remove: 'obj', create: { Name: 'web' }, reason: 'the network has changed' },
    ]);
  });

  it.each([
    ['a user created another one', { ...users, id: 'mine' }],
    ['a user created a bridge', { ...users, id: 'mine', driver: 'bridge' }],
    ['the agent created another one', { ...kept, id: 'a' }],
  ])('of ours are removed if %s with the same name', (_what, other) => {
    expect(plan([web], [kept, other])).toEqual([{ remove: 'obj', reason: 'duplicate name' }]);
    expect(plan([web], [other, kept])).toEqual([{ remove: 'obj', reason: 'duplicate name' }]);
  });

  it('are not created for a network of Compose, and its object goes when it is deleted', () => {
    const shop = { ...web, labels: { 'skein.docker-network': 'shop_default' } };
    const object = { ...users, options: {}, labels: { [networkIdLabel]: 'n1' } };
    expect([plan([shop], []), plan([shop], [object])]).toEqual([[], []]);
    expect(plan([], [object])).toMatchObject([{ remove: 'obj' }]);
  });

  it('of a deleted network go before those of a new network with its name come', () => {
    expect(plan([{ ...web, id: 'n2' }], [kept])).toMatchObject([
      { remove: 'obj' },
      { create: { Options: { net: 'n2' } } },
    ]);
  });

  it('of networks that this host may no longer attach to are removed, except those of users', () => {
    expect(plan([], [kept, { ...users, id: 'mine', name: 'mine' }])).toEqual([
      { remove: 'obj', reason: 'the host may no longer attach to the network' },
    ]);
  });
});
