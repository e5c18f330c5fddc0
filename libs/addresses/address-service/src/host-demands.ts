// Checks, before a network is changed, that its hosts can follow the change.

import { unwrittenSince } from '@skein/basics';
import {
  featureMissing,
  featureNeeds,
  featuresOf,
  hostNames,
  keys,
  SkeinError,
  type HostRecord,
  type NetworkRecord,
} from '@skein/contracts';
import type { Plan } from '@skein/ipam';
import {
  hostsLabel,
  isChosen,
  hostReasons,
  hostReasonTexts,
  lackedForPorts,
  leavingRemedy,
  mtuIn,
  usesTunnel,
  withAddresses,
  withTraffic,
  type HostReason,
  type NetworkHosts,
} from '@skein/share';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';
import { readNetworkHosts } from './read-network-hosts';

export interface Reading {
  readonly store: Store;
  readonly options: CallOptions;
}

interface Demand {
  readonly failsOn: (host: HostRecord) => boolean;
  /** Which reasons to be a host of the network make this host count. Default: all. */
  readonly reasonsOf?: (host: HostRecord) => readonly HostReason[];
  readonly refusal: (hosts: readonly HostRecord[]) => SkeinError;
}

interface Obstacle {
  readonly host: HostRecord;
  readonly reason: HostReason;
  /** The host is up and has only spares, so the registry can take them back. */
  readonly givesWay: boolean;
}

/** Of a longer list, an operator would act on the first few anyway. */
const maxRemedies = 3;

/**
 * Throws an error with the hosts that prevent the plan's change of the network. Otherwise returns
 * the plan, which then fails if such a host joins the network before the commit. Hosts that are
 * down count too: their containers may still run.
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
  const unlessWritten = (prefixes: readonly string[]): Plan<NetworkRecord> => {
    const unwritten = prefixes.map((prefix) => unwrittenSince(prefix, revision));
    const compare = [...transaction.compare, ...unwritten];
    return { ...plan, transaction: { ...transaction, compare } };
  };
  // Usually all hosts can follow, and the endpoints need not be read.
  if (!demands.some(({ failsOn }) => hosts.some(failsOn))) return unlessWritten([keys.hosts]);
  const network = { ...before, egressRoutes: after.egressRoutes };
  const read = await readNetworkHosts(store, { network, hosts, revision }, options);
  const unmet = demands
    .map((demand) => ({ demand, obstacles: obstaclesTo(demand, hosts, read.found) }))
    .filter(({ obstacles }) => obstacles.length > 0);
  for (const { demand, obstacles } of unmet) {
    const staying = obstacles.filter(({ givesWay }) => !givesWay);
    if (staying.length > 0) throw explained(demand, staying);
  }
  const [first] = unmet;
  if (first === undefined) return unlessWritten([keys.hosts, ...read.prefixes]);
  const ids = unmet.flatMap(({ obstacles }) => obstacles.map(({ host }) => host.id));
  throw explained(first.demand, first.obstacles, { hostsWithOnlySpares: [...new Set(ids)] });
}

function obstaclesTo(
  demand: Demand,
  hosts: readonly HostRecord[],
  found: NetworkHosts,
): Obstacle[] {
  return hosts.filter(demand.failsOn).flatMap((host) => {
    const reasons = demand.reasonsOf?.(host) ?? hostReasons;
    const others = reasons.filter((reason) => reason !== 'spares');
    const reason = found.reasonOf(host.id, others) ?? found.reasonOf(host.id, reasons);
    if (reason === undefined) return [];
    return { host, reason, givesWay: reason === 'spares' && host.state === 'up' };
  });
}

/** Adds to the refusal what each host has in the network, and how it leaves the network. */
function explained(demand: Demand, obstacles: readonly Obstacle[], more: object = {}): SkeinError {
  const { code, message, field, facts } = demand.refusal(obstacles.map(({ host }) => host));
  const remedies = obstacles.slice(0, maxRemedies).map(({ host: { name, state }, reason }) => {
    const remedy = leavingRemedy(name, reason, state === 'down');
    return `Host ${name} has ${hostReasonTexts[reason]} in the network: ${remedy}`;
  });
  const details = { field, facts: { ...facts, ...more } };
  return new SkeinError(code, [message, ...remedies].join('. '), details);
}

function demandsOf(before: NetworkRecord, after: NetworkRecord, field?: string): Demand[] {
  const demands = featureNeeds
    .filter(({ isNeededBy }) => isNeededBy(after) && !isNeededBy(before))
    .map((need): Demand => ({
      failsOn: (host) => !featuresOf(host).includes(need.feature),
      // Without some features, a host would stop accepting the network's ports.
      reasonsOf: (host) =>
        lackedForPorts(host, after).some((feature) => feature === need.feature)
          ? withTraffic
          : withAddresses,
      refusal: (hosts) => featureMissing(after, need, hosts, field),
    }));
  const { name, mtu } = after;
  const getsTunnel = usesTunnel(after) && !usesTunnel(before);
  if (mtu !== undefined && (mtu > (before.mtu ?? 0) || getsTunnel)) {
    demands.push({
      failsOn: (host) => mtuIn(after, host) < mtu,
      reasonsOf: () => withTraffic,
      refusal: (hosts) => {
        const most = Math.min(...hosts.map((host) => mtuIn(after, host)));
        const message = `An MTU of ${mtu} is too large for the underlay of ${hostNames(hosts)}: network ${name} can have ${most} at most`;
        return refusal('invalid_request', message, 'mtu', hosts);
      },
    });
  }
  if (after.labels[hostsLabel] !== before.labels[hostsLabel]) {
    demands.push({
      failsOn: (host) => isChosen(before, host) && !isChosen(after, host),
      // The label concerns only container runtimes.
      reasonsOf: () => ['containers', 'stopped', 'spares'],
      refusal: (hosts) => {
        const message = `The label ${hostsLabel} would exclude ${hostNames(hosts)} from network ${name}`;
        return refusal('network_in_use', message, `labels.${hostsLabel}`, hosts);
      },
    });
  }
  if (after.isFencePending === true && before.isFencePending !== true)
    demands.push(allHostsUp(`Network ${name} cannot be fenced`, 'onHostLoss'));
  if (after.encrypted && !before.encrypted)
    demands.push(allHostsUp(`Network ${name} cannot be encrypted`, 'encrypted'));
  return demands;
}

function allHostsUp(refused: string, field: string): Demand {
  return {
    failsOn: ({ state }) => state === 'down',
    refusal: (hosts) => {
      const message = `${refused} while some of its hosts are down: ${hostNames(hosts)}`;
      return refusal('host_not_up', message, field, hosts);
    },
  };
}

function refusal(
  code: SkeinError['code'],
  message: string,
  field: string,
  hosts: readonly HostRecord[],
): SkeinError {
  return new SkeinError(code, message, { field, facts: { hosts: hosts.map(({ id }) => id) } });
}
