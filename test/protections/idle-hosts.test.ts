// P13: crosses every protection, and every option that makes a demand of hosts, with a host that
// has only a stopped container or only spares. Either a manager reaches that host, or none does.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { featureNeeds, type NetworkChange } from '@skein/contracts';
import { settled } from '../../libs/registry/test/records';
import { context } from '../../libs/registry/test/world';
import { Cluster } from './cluster';
import { cutOff, followRemedy, idleKinds, makeIdle, refusalIfAny, reportStart } from './idle-host';
import { protections } from './protections';

const features = featureNeeds.map(({ feature }) => feature);
const cases = idleKinds.flatMap((kind) =>
  (['a manager', 'no manager'] as const).map((manager) => [kind, manager] as const),
);

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.open();
  for (const host of ['h1', 'h2']) await cluster.world.host(host, { features });
});
afterEach(() => cluster.close());

/** The addresses of h2 from which h1 accepts frames. */
const acceptedOfH2 = (): string[] =>
  cluster.world
    .agent('h1')
    .kept.toShare()
    .endpoints.flatMap(({ host, addresses }) => (host === 'h2' ? addresses : []));

describe.each(Object.entries(protections))('%s', (_name, protection) => {
  it.each(cases)('holds on a host with only %s and %s', async (kind, manager) => {
    const { world } = cluster;
    await protection.open?.(cluster);
    await makeIdle(cluster, 'h1', 'spare addresses');
    const idle = await makeIdle(cluster, 'h2', kind);
    expect([await protection.isOpen(cluster), acceptedOfH2()]).toEqual([true, idle.addresses]);
    if (manager === 'no manager') await cutOff(cluster, 'h2');

    const closing = protection.close(cluster);
    const refusal = await refusalIfAny(closing);
    if (refusal !== undefined) {
      expect(await protection.isOpen(cluster)).toBe(true);
      await followRemedy(cluster, refusal.message, idle);
      await protection.close(cluster);
    } else if (protection.isConfirmed && manager === 'no manager')
      expect(await closing).toMatchObject({ behind: expect.arrayContaining(['h2']) });
    await settled();
    expect(await protection.isOpen(cluster)).toBe(false);
    if (protection.excludesH2) expect(acceptedOfH2()).toEqual([]);
    // Invariant (P9): encryption that must wait for a host would leave the network in clear.
    if (cluster.shop.encrypted && manager === 'no manager') expect(refusal).toBeDefined();

    world.agent('h2').isSilent = false;
    world.now += 60_000;
    // A removed host is refused.
    const isRegistered = !(await refusalIfAny(world.host('h2', { features })));
    await reportStart(cluster, idle);
    await settled();
    expect(await protection.isOpen(cluster)).toBe(false);
    if (protection.excludesH2) expect(acceptedOfH2()).toEqual([]);
    if (isRegistered) expect(world.agent('h2').kept.digest).toBe(world.view.state.digestOf('h2'));
  });
});

interface Demand {
  /** How h2 differs from a host that can follow. */
  readonly host: { readonly lacks?: string; readonly underlayMtu?: number };
  readonly change: NetworkChange | 'an IPv6 subnet';
}

const ofFeatures: Readonly<Record<string, Demand['change']>> = {
  encryption: { encrypted: true },
  fencing: { onHostLoss: 'fence' },
  ipv6: 'an IPv6 subnet',
  multicast: { multicast: true },
  services: { services: 'vip' },
  outbound: { outbound: true },
  'host-access': { hostAccess: true },
  routing: { allowsAddressLabels: true },
  egress: { outbound: true, egressRoutes: { '0.0.0.0/0': { hosts: ['h1'] } } },
  policy: { policy: 'deny' },
  flows: { flows: true },
};
const demands: [string, Demand][] = [
  ...Object.entries(ofFeatures).map(([lacks, change]): [string, Demand] => [
    `an option that needs ${lacks}`,
    { host: { lacks }, change },
  ]),
  ['a large MTU', { host: { underlayMtu: 1_400 }, change: { mtu: 1_450 } }],
  ['a label of hosts', { host: {}, change: { labels: { hosts: 'zone=a' } } }],
];

function make(change: Demand['change']): Promise<unknown> {
  if (change !== 'an IPv6 subnet') return cluster.change(change);
  const request = { network: 'shop', subnet: { cidr: 'fd00::/64' } };
  return cluster.world.ipam.catalog.addSubnet(request, context());
}

it('has a row for each feature that an option of a network needs', () => {
  const missing = featureNeeds.filter(({ feature }) => !(feature in ofFeatures));
  // Services, rules and devices need these, and not their network.
  expect(missing.map(({ feature }) => feature)).toEqual(['ports', 'domains', 'devices']);
});

describe.each(demands)('%s', (_name, { host: { lacks, underlayMtu = 1_500 }, change }) => {
  it.each(cases)('leaves out no host with only %s and %s', async (kind, manager) => {
    const own = features.filter((feature) => feature !== lacks);
    await cluster.world.host('h2', { features: own, underlayMtu });
    const idle = await makeIdle(cluster, 'h2', kind);
    if (manager === 'no manager') await cutOff(cluster, 'h2');
    const refusal = await refusalIfAny(make(change));
    const givesWay = kind === 'spare addresses' && manager === 'a manager';
    if (givesWay && change !== 'an IPv6 subnet') expect(refusal).toBeUndefined();
    else {
      expect(refusal?.message).toContain(`Host h2 has ${kind} in the network`);
      await followRemedy(cluster, refusal?.message ?? '', idle);
      await make(change);
    }
    expect([...cluster.world.view.state.allKept()]).toEqual([]);
  });
});

describe.each<NetworkChange>([{ encrypted: true }, { onHostLoss: 'fence' }])('%j', (change) => {
  it.each(idleKinds)('is refused while a host with only %s is down', async (kind) => {
    const idle = await makeIdle(cluster, 'h2', kind);
    await cutOff(cluster, 'h2');
    const refusal = await refusalIfAny(make(change));
    expect(refusal).toMatchObject({ code: 'host_not_up', facts: { hosts: ['h2'] } });
    await followRemedy(cluster, refusal?.message ?? '', idle);
    await make(change);
  });
});

it.each(idleKinds)('a store of 0.4.0 takes no start on %s of an excluded host', async (kind) => {
  const { world, shop } = cluster;
  const idle = await makeIdle(cluster, 'h2', kind);
  await world.network(shop.id, shop.name, { ...shop, labels: { hosts: 'trusted:zone=a' } });
  await settled();
  expect(await reportStart(cluster, idle)).toBe('host_not_enrolled');
});
