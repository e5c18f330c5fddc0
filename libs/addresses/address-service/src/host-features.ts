// Checks, before a network gets a new option, that the hosts of its endpoints have the feature for it.

import {
  featureMissing,
  featureNeeds,
  featuresOf,
  keys,
  type EndpointRecord,
  type HostRecord,
  type NetworkRecord,
} from '@skein/contracts';
import { unwrittenSince, type Plan } from '@skein/ipam';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';

/**
 * Throws `feature_missing` with the hosts that prevent the plan's change of the network. Otherwise returns the plan, which then fails if such
 * a host gets an endpoint before the commit. Hosts that are down count too: their containers may still run.
 */
export async function demandHostFeatures(
  before: NetworkRecord,
  plan: Plan<NetworkRecord>,
  { store, options, field }: { store: Store; options: CallOptions; field: string },
): Promise<Plan<NetworkRecord>> {
  const { reply: after, transaction } = plan;
  const needs = featureNeeds.filter(({ isNeededBy }) => isNeededBy(after) && !isNeededBy(before));
  if (needs.length === 0) return plan;
  const { kvs } = await readAll(store, { prefix: keys.hosts }, options);
  const hosts = kvs.map((kv) => parseValue<HostRecord>(kv));
  const without = (feature: string): HostRecord[] =>
    hosts.filter((host) => !featuresOf(host).includes(feature));
  // Usually all hosts have all features, and the endpoints need not be read.
  if (needs.every(({ feature }) => without(feature).length === 0)) return plan;
  const prefix = keys.endpoints(after.id);
  const endpoints = await readAll(store, { prefix }, options);
  const used = new Set(endpoints.kvs.map((kv) => parseValue<EndpointRecord>(kv).host));
  for (const need of needs) {
    const blocking = without(need.feature).filter(({ id }) => used.has(id));
    if (blocking.length > 0) throw featureMissing(after, need, blocking, field);
  }
  const compare = [...transaction.compare, unwrittenSince(prefix, endpoints.revision)];
  return { ...plan, transaction: { ...transaction, compare } };
}
