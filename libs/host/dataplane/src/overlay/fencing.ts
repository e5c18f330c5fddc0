// The guard of a fenced network: frames pass only for ports in a set, from which the kernel removes them after a timeout, and never after
// a time of day. It starts closed, and the agent renews it while the host's lease is valid.

import type { Chain, Change, NamedSet } from '@skein/kernel';
import { tunnelVxlanName, vethName, vxlanName } from '../names';
import { vxlanMatch } from './paths';
import type { Feature, HostedNetwork, NetworkItem } from '../share';
import { hasUplink } from '../uplink-plan';
import { priorities } from '../marks';
import { probePort } from './probes';
import { chainsIn, filterChain } from '../tables';

const own = { purpose: 'guard', table: 'bridge skein-guard' };
const renewedRule = 'meta time';
const toOtherHosts = (guard: Guard): string => `oifname ${vxlanMatch(guard)}`;

export const fencing: Feature = (item) => {
  if (item.type !== 'network' || item.network.onHostLoss !== 'fence') return [];
  const { netns } = item;
  return [{ kind: 'table', netns, ...own }, setIn(netns), ...chainsOf(guardOf(item))];
};

interface Guard {
  readonly netns: string;
  readonly hasUplink?: true;
  readonly hasTunnel?: true;
}

function guardOf({ netns, network, hasTunnel }: NetworkItem): Guard {
  return { netns, ...(hasUplink(network) && { hasUplink: true }), ...(hasTunnel && { hasTunnel }) };
}

export interface GuardedNetwork extends Guard {
  /** Ports of the bridge whose traffic is allowed. All others are silenced. */
  readonly ports: readonly string[];
}

export function guardedNetworks(networks: readonly HostedNetwork[]): GuardedNetwork[] {
  const fenced = networks.filter(({ network }) => network.onHostLoss === 'fence');
  return fenced.map((hosted) => ({
    ...guardOf(hosted),
    // Both devices, so that one that is added works before the next renewal.
    ports: [vxlanName, tunnelVxlanName, probePort, ...[...hosted.local].map(vethName)],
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
export function guardRenewal(guard: GuardRenewal): Change[] {
  const { netns, ports, leftMs, endWallMs } = guard;
  const set = setIn(netns);
  const content = ports.map((port) => `"${port}" timeout ${Math.max(1, Math.floor(leftMs))}ms`);
  const isOver = `${renewedRule} >= ${Math.ceil(endWallMs / 1_000)}`;
  const renewal = { action: 'put', reason: 'the lease is renewed' } as const;
  return [
    { ...renewal, object: { ...set, content }, found: set },
    ...chainsOf(guard).map((chain): Change => {
      const only = chain.name === 'output' ? ` ${toOtherHosts(guard)}` : '';
      const rules = [`${isOver}${only} drop`, ...chain.rules];
      return { ...renewal, object: { ...chain, rules }, found: chain };
    }),
  ];
}

function setIn(netns: string): NamedSet {
  const flags = { hasTimeouts: true, keepsElements: true } as const;
  return { kind: 'set', netns, ...own, name: 'sk-heard', type: 'ifname', ...flags };
}

function chainsOf(guard: Guard): Chain[] {
  const { netns, hasUplink: isLinkedToHost } = guard;
  // As nft prints them, so that a restarted agent leaves an open guard as it is.
  const bothWays = ['iifname != @sk-heard drop', 'oifname != @sk-heard drop'];
  const chains = {
    forward: filterChain(priorities.bridge, bothWays),
    // What the namespace routes does not pass the bridge's forward hook.
    output: filterChain(priorities.filter, [`${toOtherHosts(guard)} oifname != @sk-heard drop`]),
    ...(isLinkedToHost && { input: filterChain(priorities.filter, ['iifname != @sk-heard drop']) }),
  };
  return chainsIn({ netns, ...own }, chains).map((chain) => ({ ...chain, renewedRule }));
}
