// The networks of every run: one with both address families, one with two subnets that are small enough to fill up, and one that fences
// lost hosts. The first starts with service addresses. Some subnets have a range and reserved addresses. The address service's code plans
// them.

import { keys, SkeinError, type NetworkRecord, type SubnetTable } from '@skein/contracts';
import { planNetwork, type Outcome, type Plan, type SubnetSpec } from '@skein/ipam';
import type { Store } from '@skein/store-client';
import { elapsed, type Time } from '@skein/basics';

interface NetworkPlan {
  readonly id: string;
  readonly name: string;
  readonly subnets: readonly SubnetSpec[];
  readonly onHostLoss: 'keep' | 'fence';
  readonly services?: 'vip';
}

export const networks: readonly NetworkPlan[] = [
  {
    id: 'n1',
    name: 'web',
    subnets: [
      { cidr: '10.1.0.0/26', reserved: { router: '10.1.0.5' } },
      { cidr: 'fd00:1::/64', range: 'fd00:1::100/120' },
    ],
    onHostLoss: 'keep',
    services: 'vip',
  },
  {
    id: 'n2',
    name: 'data',
    subnets: [{ cidr: '10.2.0.0/28', range: '10.2.0.4/30' }, { cidr: '10.2.1.0/29' }],
    onHostLoss: 'keep',
  },
  { id: 'n3', name: 'jobs', subnets: [{ cidr: '10.3.0.0/28' }], onHostLoss: 'fence' },
];

/** The network that fills up, and how many addresses it can give out. */
export const smallNetwork = { network: 'n2', addresses: 9 };

/** Subnets that are added while their network is in use. */
export const laterSubnets = [
  { networkId: 'n2', cidr: '10.2.2.0/29' },
  { networkId: 'n1', cidr: 'fd00:2::/120' },
  { networkId: 'n3', cidr: '10.3.1.0/29' },
];

export const pools = { pools: [], excluded: [] };

/** Creates the networks one after the other, and repeats a request whose answer was lost. Throws if a network can't be created. */
export async function makeNetworks(store: Store, time: Time): Promise<void> {
  const vnis = new Set<number>();
  for (const network of networks) {
    await untilMade(network, { store, time, vnis });
    await elapsed(time, 100);
  }
}

async function untilMade(
  network: NetworkPlan,
  { store, time, vnis }: { store: Store; time: Time; vnis: Set<number> },
): Promise<void> {
  for (let isAgain = false; ; isAgain = true) {
    try {
      // A request that was not answered may have succeeded.
      const made = isAgain ? await store.get(keys.network(network.id)) : undefined;
      const record: NetworkRecord | undefined = made && JSON.parse(made.value);
      vnis.add(record?.vni ?? (await makeNetwork(store, network, vnis)));
      return;
    } catch (thrown) {
      if (!(thrown instanceof SkeinError)) throw thrown;
      await elapsed(time, 100);
    }
  }
}

/** Returns the VNI. */
async function makeNetwork(
  store: Store,
  { id, name, subnets, ...options }: NetworkPlan,
  vnis: ReadonlySet<number>,
): Promise<number> {
  const cause = { request: 'create', at: 0 };
  const plan = planNetwork({ id, name, subnets }, await directoryOf(store, vnis), {
    pools,
    cause,
    complete: (part) => ({
      ...part,
      attachable: true,
      internal: false,
      multicast: false,
      encrypted: false,
      ...options,
      labels: {},
      created: cause,
    }),
  });
  const { vni } = await commit(store, plan);
  return vni;
}

async function directoryOf(store: Store, vnis: ReadonlySet<number>) {
  const held = await store.get(keys.subnetTable);
  const record: SubnetTable = held === undefined ? { subnets: [] } : JSON.parse(held.value);
  const modRevision = held?.modRevision ?? 0;
  return { table: { record, modRevision }, vnis, nameOf: (known: string): string => known };
}

async function commit<Reply>(store: Store, plan: Outcome<Plan<Reply>>): Promise<Reply> {
  if (!plan.ok) throw new Error(plan.refusal.message);
  const { compare, success } = plan.reply.transaction;
  const { succeeded } = await store.txn({ compare: [...compare], success: [...success] });
  if (!succeeded) throw new SkeinError('unavailable', 'Somebody else has changed the networks');
  return plan.reply.reply;
}
