// The guard of a fenced network: frames pass only for ports in a set, from which the kernel removes them after a timeout, and never after
// a time of day. It starts closed, and the agent renews it while the host's lease is valid.

import type { Chain, Change, NamedSet } from '@skein/kernel';
import { vethName, vxlanName } from '../names';
import type { Feature, HostedNetwork } from '../share';
import { hasUplink } from '../uplink-plan';
import { probePort } from './probes';

const own = { purpose: 'guard', table: 'bridge skein-guard' };
const renewedRule = 'meta time';
const intoTunnel = `oifname "${vxlanName}"`;

export const fencing: Feature = (part) => {
  if (part.type !== 'network' || part.network.onHostLoss !== 'fence') return [];
  const { netns } = part;
  return [
    { kind: 'table', netns, ...own },
    setIn(netns),
    ...chainsIn(netns, hasUplink(part.network)),
  ];
};

export interface GuardedNetwork {
  readonly netns: string;
  /** Ports of the bridge whose traffic is allowed. All others are silenced. */
  readonly ports: readonly string[];
  readonly hasUplink?: true;
}

export function guardedNetworks(networks: readonly HostedNetwork[]): GuardedNetwork[] {
  const fenced = networks.filter(({ network }) => network.onHostLoss === 'fence');
  return fenced.map(({ network, netns, local }) => ({
    netns,
    ports: [vxlanName, probePort, ...[...local].map(vethName)],
    ...(hasUplink(network) && { hasUplink: true }),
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
    ...chainsIn(netns, guard.hasUplink === true).map((chain): Change => {
      const only = chain.name === 'output' ? ` ${intoTunnel}` : '';
      const rules = [`${isOver}${only} drop`, ...chain.rules];
      return { ...renewal, object: { ...chain, rules }, found: chain };
    }),
  ];
}

function setIn(netns: string): NamedSet {
  const flags = { hasTimeouts: true, keepsElements: true } as const;
  return { kind: 'set', netns, ...own, name: 'heard', type: 'ifname', ...flags };
}

function chainsIn(netns: string, isLinkedToHost: boolean): Chain[] {
  // As nft prints them, so that a restarted agent leaves an open guard as it is.
  const chains = {
    forward: ['iifname != @heard drop', 'oifname != @heard drop'],
    // What the namespace routes does not pass the bridge's forward hook.
    output: [`${intoTunnel} oifname != @heard drop`],
    // Only where it is needed: after a return to an earlier release, nothing would renew it.
    ...(isLinkedToHost && { input: ['iifname != @heard drop'] }),
  };
  return Object.entries(chains).map(([name, rules]) => {
    const hook = { type: 'filter', name, priority: 0, policy: 'accept' };
    return { kind: 'chain', netns, ...own, name, hook, rules, renewedRule };
  });
}
