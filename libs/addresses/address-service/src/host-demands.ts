// Checks, before a network is changed, that the hosts of its endpoints can follow the change.

import { unwrittenSince } from '@skein/basics';
import {
  featureMissing,
  featureNeeds,
  featuresOf,
  hostNames,
  hostsLabel,
  isChosen,
  keys,
  SkeinError,
  type EndpointRecord,
  type HostRecord,
  type NetworkRecord,
} from '@skein/contracts';
import type { Plan } from '@skein/ipam';
import { leastIpv6Mtu, mtuIn, takesSmallMtu, usesTunnel } from '@skein/share';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';

export interface Reading {
  readonly store: Store;
  readonly options: CallOptions;
}

interface Demand {
  readonly failsOn: (host: HostRecord) => boolean;
  /** Which endpoints make their host count. Default: all. */
  readonly concerns?: (endpoint: EndpointRecord) => boolean;
  readonly refusal: (hosts: readonly HostRecord[]) => SkeinError;
}

/**
 * Throws an error with the hosts that prevent the plan's change of the network. Otherwise returns the plan, which then fails if such
 * a host gets an endpoint before the commit. Hosts that are down count too: their containers may still run.
 */
export async function demandOfHosts(
  before: NetworkRecord,
  plan: Plan<NetworkRecord>,
  { store, options, field }: Reading & { readonly field?: string },
): Promise<Plan<NetworkRecord>> {
  const { reply: after, transaction } = plan;
  const demands = demandsOf(before, after, field);
  if (demands.length === 0) return plan;
  const { kvs, revision } = await readAll(store, { prefix: keys.hosts }, options);
  const hosts = kvs.map((kv) => parseValue<HostRecord>(kv));
  const unlessWritten = (prefix: string): Plan<NetworkRecord> => {
    const compare = [...transaction.compare, unwrittenSince(prefix, revision)];
    return { ...plan, transaction: { ...transaction, compare } };
  };
  // Usually all hosts can follow, and the endpoints need not be read.
  if (!demands.some(({ failsOn }) => hosts.some(failsOn))) return unlessWritten(keys.hosts);
  const prefix = keys.endpoints(after.id);
  const found = await readAll(store, { prefix, revision }, options);
  const endpoints = found.kvs.map((kv) => parseValue<EndpointRecord>(kv));
  for (const { failsOn, concerns = () => true, refusal } of demands) {
    const used = new Set(endpoints.filter(concerns).map(({ host }) => host));
    const blocking = hosts.filter((host) => used.has(host.id) && failsOn(host));
    if (blocking.length > 0) throw refusal(blocking);
  }
  return unlessWritten(prefix);
}

function demandsOf(before: NetworkRecord, after: NetworkRecord, field?: string): Demand[] {
  const demands = featureNeeds
    .filter(({ isNeededBy }) => isNeededBy(after) && !isNeededBy(before))
    .map((need): Demand => ({
      failsOn: (host) => !featuresOf(host).includes(need.feature),
      refusal: (hosts) => featureMissing(after, need, hosts, field),
    }));
  const { name, mtu } = after;
  if (
    mtu !== undefined &&
    (mtu > (before.mtu ?? 0) || (usesTunnel(after) && !usesTunnel(before)))
  ) {
    demands.push({
      failsOn: (host) => mtuIn(after, host) < mtu,
      refusal: (hosts) => {
        const most = Math.min(...hosts.map((host) => mtuIn(after, host)));
        const message = `An MTU of ${mtu} is too large for the underlay of ${hostNames(hosts)}: network ${name} can have ${most} at most`;
        return refusal('invalid_request', message, 'mtu', hosts);
      },
    });
  }
  if (mtu !== undefined && mtu !== before.mtu && mtu < leastIpv6Mtu) {
    demands.push({
      failsOn: (host) => !takesSmallMtu(host),
      refusal: (hosts) => {
        const message = `An MTU below ${leastIpv6Mtu} needs a newer agent on ${hostNames(hosts)}: upgrade it first`;
        return refusal('feature_missing', message, 'mtu', hosts);
      },
    });
  }
  if (after.labels[hostsLabel] !== before.labels[hostsLabel]) {
    demands.push({
      failsOn: (host) => isChosen(before, host) && !isChosen(after, host),
      concerns: ({ engine, container }) => (engine ?? container) !== undefined,
      refusal: (hosts) => {
        const message = `The label ${hostsLabel} would exclude ${hostNames(hosts)}, where containers use network ${name}: disconnect them first`;
        return refusal('network_in_use', message, `labels.${hostsLabel}`, hosts);
      },
    });
  }
  if (after.isFencePending === true && before.isFencePending !== true) {
    demands.push({
      failsOn: ({ state }) => state === 'down',
      refusal: (hosts) => {
        const message = `Network ${name} cannot be fenced while it has endpoints on hosts that are down: bring back or remove ${hostNames(hosts)}`;
        return refusal('host_not_up', message, 'onHostLoss', hosts);
      },
    });
  }
  if (after.encrypted && !before.encrypted) {
    demands.push({
      failsOn: ({ state }) => state === 'down',
      refusal: (hosts) => {
        const message = `Network ${name} cannot be encrypted while it has endpoints on hosts that are down: bring back or remove ${hostNames(hosts)}`;
        return refusal('host_not_up', message, 'encrypted', hosts);
      },
    });
  }
  return demands;
}

function refusal(
  code: SkeinError['code'],
  message: string,
  field: string,
  hosts: readonly HostRecord[],
): SkeinError {
  return new SkeinError(code, message, { field, facts: { hosts: hosts.map(({ id }) => id) } });
}
