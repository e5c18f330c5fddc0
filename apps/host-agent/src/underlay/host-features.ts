// Decides which features a host reports, and the largest packets of its networks. Pure.
//
// BIG TCP passes packets above 64 KiB through the kernel. A device that does not take one cuts it to the MTU in software. Nothing is lost,
// but that is much slower than 64 KiB with the card's help. So Skein's devices never take more than the underlay's do now.

import { maxReasonLength, type Feature, type NeededFeature } from '@skein/contracts';
import { bigTcpBytes, type KernelLimits } from '@skein/dataplane';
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
  /** The link with the tunnel address. Absent: not found yet. */
  readonly link?: { readonly name: string; readonly type?: string | undefined };
  /** Why the host lacks the fast path, and why that can't use the card. Absent: not tried yet. */
  readonly fastPath?: { readonly refusal?: string; readonly cardRefusal?: string | undefined };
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

export function kernelLimitsOf({ limits, link }: HostFacts): KernelLimits {
  if (!limits.lacksFib) return limits;
  return { ...limits, underlayVeth: link?.type === 'veth' ? link.name : undefined };
}

/** Returns why the host can't carry any network, or undefined if it can. */
export function overlayRefusal({ refusals, link }: HostFacts): string | undefined {
  if (refusals.overlay !== undefined) return refusals.overlay;
  // Local containers may be on that bridge too, so the filter drops all frames from it.
  if (refusals.fib === undefined || link?.type !== 'bridge') return undefined;
  return `its tunnel address is on a bridge, and ${refusals.fib}`;
}

/** Returns why the host lacks each feature, or undefined. A new feature must name its trial. */
function reasonsOf(facts: HostFacts): Record<NeededFeature, string | undefined> {
  const { refusals, wireguard, hasIpv6 } = facts;
  const noWireguard = 'install the kernel module wireguard, or the package wireguard-go';
  const noIpv6 = 'the kernel has no IPv6: boot it without ipv6.disable=1';
  return {
    devices: refusals.devices ?? (wireguard === undefined ? noWireguard : undefined),
    domains: refusals.policy,
    egress: refusals.egress,
    encryption: refusals.encryption ?? (wireguard === undefined ? noWireguard : undefined),
    fencing: refusals.fencing,
    flows: refusals.flows,
    'host-access': refusals['host-access'],
    ipv6: hasIpv6 ? refusals.overlay : noIpv6,
    multicast: refusals.overlay,
    outbound: refusals.outbound,
    policy: refusals.policy,
    ports: refusals.ports,
    routing: refusals.routing,
    services: refusals.services,
  };
}

/** Returns the reason for each feature that the host lacks. */
export function missingFeatures(facts: HostFacts): Record<string, string> {
  const reasons = {
    ...reasonsOf(facts),
    'fast-path': facts.fastPath?.refusal,
    'fast-path-card': facts.fastPath?.cardRefusal,
  };
  return Object.fromEntries(
    Object.entries(reasons).flatMap(([feature, reason]) =>
      reason === undefined ? [] : [[feature, reason.slice(0, maxReasonLength)]],
    ),
  );
}

/** In alphabetical order. */
export function hostFeatures(facts: HostFacts): Feature[] {
  const hasFastPath = facts.fastPath !== undefined && facts.fastPath.refusal === undefined;
  const others: Partial<Record<Feature, boolean>> = {
    'big-tcp': limitOf(facts, 'gsoMaxBytes') !== null,
    'big-tcp-capable': limitOf(facts, 'tsoMaxBytes') !== null,
    'fast-path': hasFastPath,
    'fast-path-card': hasFastPath && facts.fastPath.cardRefusal === undefined,
    'wireguard-module': facts.wireguard === 'module',
  };
  const offered = [
    ...Object.entries(others).filter(([, isOffered]) => isOffered),
    ...Object.entries(reasonsOf(facts)).filter(([, reason]) => reason === undefined),
  ];
  return offered.map(([feature]) => feature as Feature).sort();
}
