// What the kernels of hosts can do, and which options of a network need it. A network takes
// endpoints only on hosts that report the features of its options.

import { listed } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import {
  hasEgress,
  hasPolicy,
  hasServiceAddresses,
  usesTunnel,
  type HostOptions,
} from '@skein/share';
import type { HostRecord, NetworkRecord } from './state';

type NetworkOptions = Pick<
  NetworkRecord,
  keyof HostOptions | 'subnets' | 'isFencePending' | 'encryptionStage' | 'routes' | 'egressRoutes'
>;
type Network = NetworkOptions & Pick<NetworkRecord, 'name'>;
type Host = Pick<HostRecord, 'id' | 'name' | 'features' | 'missingFeatures'>;

export interface FeatureNeed {
  readonly feature: string;
  /** The option, as users know it. */
  readonly option: string;
  readonly isNeededBy: (network: NetworkOptions) => boolean;
  /** The advice for a host that does not tell why it lacks the feature. */
  readonly remedy: string;
}

export const featureNeeds = [
  {
    feature: 'encryption',
    option: '--encrypted',
    isNeededBy: (network) => usesTunnel(network),
    remedy: 'the host needs the kernel module wireguard, or the package wireguard-go',
  },
  {
    feature: 'fencing',
    option: '--on-host-loss fence',
    isNeededBy: ({ onHostLoss, isFencePending }) => isFencePending ?? onHostLoss === 'fence',
    remedy: 'use Linux 5.4 or newer with nftables for bridges, and restart the agent',
  },
  {
    feature: 'ipv6',
    option: 'an IPv6 subnet',
    isNeededBy: ({ subnets }) => subnets.some(({ cidr }) => cidr.includes(':')),
    remedy: 'boot the kernel with IPv6 (without ipv6.disable=1)',
  },
  {
    feature: 'multicast',
    option: '--multicast',
    isNeededBy: ({ multicast }) => multicast,
    remedy: 'the kernel needs VXLAN, and nftables for bridges',
  },
  {
    feature: 'services',
    option: '--services vip or auto',
    isNeededBy: hasServiceAddresses,
    remedy: 'the kernel needs the module br_netfilter, and NAT in nftables',
  },
  {
    feature: 'outbound',
    option: '--outbound',
    isNeededBy: ({ outbound }) => outbound === true,
    remedy: 'the kernel needs NAT in nftables',
  },
  {
    feature: 'host-access',
    option: '--host-access',
    isNeededBy: ({ hostAccess }) => hostAccess === true,
    remedy: 'the kernel needs policy routing, and nftables with NAT and for bridges',
  },
  {
    feature: 'ports',
    option: 'published ports',
    // Services need it, not their network.
    isNeededBy: () => false,
    remedy: 'the kernel needs NAT in nftables',
  },
  {
    feature: 'routing',
    option: 'further addresses and routes',
    isNeededBy: ({ allowsAddressLabels, routes }) => allowsAddressLabels === true || !!routes,
    remedy: 'the kernel needs VXLAN, and nftables for bridges',
  },
  {
    feature: 'egress',
    option: 'routes with --via-hosts',
    isNeededBy: hasEgress,
    remedy: 'the kernel needs policy routing, and NAT in nftables',
  },
  {
    feature: 'policy',
    option: '--policy audit or deny',
    isNeededBy: hasPolicy,
    remedy: 'the kernel needs the module br_netfilter, and connection tracking',
  },
  {
    feature: 'domains',
    option: 'rules by domain name',
    // Rules need it, not their network.
    isNeededBy: () => false,
    remedy: 'the kernel needs the module br_netfilter, and connection tracking',
  },
  {
    feature: 'devices',
    option: 'devices',
    // Only the host through which they enter needs it.
    isNeededBy: () => false,
    remedy: 'the host needs the kernel module wireguard, or the package wireguard-go',
  },
  {
    feature: 'flows',
    option: '--flows',
    isNeededBy: ({ flows }) => flows === true,
    remedy: 'the kernel needs the module br_netfilter, and connection tracking',
  },
] as const satisfies readonly FeatureNeed[];

export type NeededFeature = (typeof featureNeeds)[number]['feature'];

/**
 * No option needs the others, which only make a host faster. A host with `fast-path` caches flows,
 * and with `fast-path-card` those skip the VXLAN device.
 */
export type Feature =
  | NeededFeature
  | 'big-tcp'
  | 'big-tcp-capable'
  | 'fast-path'
  | 'fast-path-card'
  | 'wireguard-module';

/** After this time, the fast path has the flow of a packet on any kernel. */
export const cachedAfterMs = 15;

export const fastPathRemedy =
  "the network card's driver may drop the packets of the fast path: set SKEIN_FAST_PATH_CARD=false in /etc/skein/agent.env on both hosts, and restart their agents";

export function needOf(feature: NeededFeature): FeatureNeed {
  return featureNeeds.find((need) => need.feature === feature) as FeatureNeed;
}

/** May contain names of later releases. */
export function featuresOf({ features }: Pick<HostRecord, 'features'>): readonly string[] {
  return features ?? [];
}

/** The rows of `featureNeeds` whose feature the host does not have. */
export function lackedBy(host: Pick<HostRecord, 'features'>): FeatureNeed[] {
  const features = featuresOf(host);
  return featureNeeds.filter(({ feature }) => !features.includes(feature));
}

/** The features that the network needs and the host does not have. */
export function unmetNeeds(network: NetworkOptions, host: Host): FeatureNeed[] {
  return lackedBy(host).filter(({ isNeededBy }) => isNeededBy(network));
}

const maxHostsInMessage = 10;

/** For messages. */
export function hostNames(hosts: readonly Pick<Host, 'name'>[]): string {
  const names = hosts.map(({ name }) => name);
  return listed(names, maxHostsInMessage);
}

/** The error for hosts that all lack the feature of `need`. */
export function featureMissing(
  network: Network,
  { feature, option, remedy }: FeatureNeed,
  hosts: readonly Host[],
  field?: string,
): SkeinError {
  const names = hostNames(hosts);
  const who = hosts.length === 1 ? `Host ${names} lacks` : `Hosts ${names} lack`;
  const reasonOf = (host: Host): string => host.missingFeatures?.[feature] ?? remedy;
  const reasons = [...new Set(hosts.slice(0, maxHostsInMessage).map(reasonOf))];
  const withHosts = (reason: string): string =>
    `on ${hostNames(hosts.filter((host) => reasonOf(host) === reason))}, ${reason}`;
  const why = reasons.length > 1 ? reasons.map(withHosts).join('; ') : (reasons[0] ?? remedy);
  const message = `${who} the feature ${feature}, which network ${network.name} needs for ${option}: ${why}`;
  const facts = { network: network.name, feature, hosts: hosts.map(({ id }) => id) };
  return new SkeinError('feature_missing', message, {
    ...(field === undefined ? {} : { field }),
    facts,
  });
}
