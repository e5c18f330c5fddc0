// Decides which features a host reports, and the largest packets of its networks. Pure.
//
// BIG TCP passes packets above 64 KiB through the kernel. A device that does not take one cuts it to the MTU in software. Nothing is lost,
// but that is much slower than 64 KiB with the card's help. So Skein's devices never take more than the underlay's do now.

import { featureNeeds, type Feature } from '@skein/contracts';
import { bigTcpBytes } from '@skein/dataplane';
import type { KernelAbilities } from './kernel-abilities';

/** A device that the underlay's packets pass. */
export interface DeviceLimits {
  /** The largest packet that it is set to take. */
  readonly gsoMaxBytes: number;
  /** The most that its driver allows. */
  readonly tsoMaxBytes: number;
}

export interface HostFacts extends KernelAbilities {
  readonly hasIpv6: boolean;
  /** What runs WireGuard. Absent: nothing can. */
  readonly wireguard?: 'module' | 'program' | undefined;
  /** Empty: unknown. */
  readonly devices: readonly DeviceLimits[];
}

/** The kernel's default, and its limit without BIG TCP. */
const usualBytes = 65_536;

function limitOf({ takesBigTcp, devices }: HostFacts, field: keyof DeviceLimits): number | null {
  const limits = devices.flatMap((device) => [device[field], device.tsoMaxBytes]);
  const bytes = Math.min(bigTcpBytes, ...limits);
  return takesBigTcp && devices.length > 0 && bytes > usualBytes ? bytes : null;
}

/** What the underlay's devices must be set to for BIG TCP. Null if they can't be, or are already. */
export function underlayTuning(facts: HostFacts): number | null {
  return limitOf(facts, 'gsoMaxBytes') === null ? limitOf(facts, 'tsoMaxBytes') : null;
}

/** For Skein's own devices. Undefined: the kernel knows only its default. */
export function gsoMaxBytesOf(facts: HostFacts): number | undefined {
  return facts.takesBigTcp ? (limitOf(facts, 'gsoMaxBytes') ?? usualBytes) : undefined;
}

/** In alphabetical order. A feature that needs nothing from the kernel is listed from the release on that implements it. */
export function hostFeatures(facts: HostFacts): Feature[] {
  const has: Partial<Record<Feature, boolean>> = {
    'big-tcp': limitOf(facts, 'gsoMaxBytes') !== null,
    'big-tcp-capable': limitOf(facts, 'tsoMaxBytes') !== null,
    discovery: true,
    encryption: facts.wireguard !== undefined,
    fencing: facts.canFence,
    ipv6: facts.hasIpv6,
    rest: true,
    resume: true,
    'small-mtu': true,
    spares: true,
    outbound: facts.canMasquerade,
    'host-access': facts.canReturn,
    domains: facts.canFilter,
    flows: facts.canFilter,
    policy: facts.canFilter,
    ports: facts.canPublish && facts.canReturn,
    services: facts.canBalance,
    'wireguard-module': facts.wireguard === 'module',
  };
  const known = [...(Object.keys(has) as Feature[]), ...featureNeeds.map(({ feature }) => feature)];
  return [...new Set(known)].filter((feature) => has[feature] ?? true).sort();
}
