// The guard of a fenced network: frames pass only for ports in a set, from which the kernel removes them after a timeout, and never after
// a time of day. It starts closed, and the agent renews it while the host's lease is valid.

import type { Chain, Change, NamedSet } from '@skein/kernel';
import { vethName, vxlanName } from '../names';
import type { Feature, HostedNetwork } from '../share';
import { probePort } from './probes';

const own = { purpose: 'guard', table: 'bridge skein-guard' };
const renewedRule = 'meta time';

export const fencing: Feature = (part) => {
  if (part.type !== 'network' || part.network.onHostLoss !== 'fence') return [];
  const { netns } = part;
  return [{ kind: 'table', netns, ...own }, setIn(netns), chainIn(netns)];
};

export interface GuardedNetwork {
  readonly netns: string;
  /** Ports of the bridge whose traffic is allowed. All others are silenced. */
  readonly ports: readonly string[];
}

export function guardedNetworks(networks: readonly HostedNetwork[]): GuardedNetwork[] {
  const fenced = networks.filter(({ network }) => network.onHostLoss === 'fence');
  return fenced.map(({ netns, local }) => ({
    netns,
    ports: [vxlanName, probePort, ...[...local].map(vethName)],
  }));
}

export interface GuardRenewal extends GuardedNetwork {
  /** Remaining time of the lease. */
  readonly leftMs: number;
  /** The time of day at which the lease ends. */
  readonly endWallMs: number;
}

/**
 * The timeouts start when the kernel gets them, which may be late. The time of day, accurate to a second, does not depend on that, so a
 * delayed renewal can't extend the lease.
 */
export function guardRenewal({ netns, ports, leftMs, endWallMs }: GuardRenewal): Change[] {
  const [set, chain] = [setIn(netns), chainIn(netns)];
  const content = ports.map((port) => `"${port}" timeout ${Math.max(1, Math.floor(leftMs))}ms`);
  const rules = [`${renewedRule} >= ${Math.ceil(endWallMs / 1_000)} drop`, ...chain.rules];
  const renewal = { action: 'put', reason: 'the lease is renewed' } as const;
  return [
    { ...renewal, object: { ...set, content }, found: set },
    { ...renewal, object: { ...chain, rules }, found: chain },
  ];
}

function setIn(netns: string): NamedSet {
  const flags = { hasTimeouts: true, keepsElements: true } as const;
  return { kind: 'set', netns, ...own, name: 'heard', type: 'ifname', ...flags };
}

function chainIn(netns: string): Chain {
  const hook = { type: 'filter', name: 'forward', priority: 0, policy: 'accept' };
  // As nft prints them, so that a restarted agent leaves an open guard as it is.
  const rules = ['iifname != @heard drop', 'oifname != @heard drop'];
  return { kind: 'chain', netns, ...own, name: 'forward', hook, rules, renewedRule };
}
