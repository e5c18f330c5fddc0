// Converts failed changes to the faults that are reported: one for each endpoint and network, with the kernel's first
// error.

import type { AgentFault } from '@skein/contracts';
import {
  memberParts,
  type Change,
  type Desired,
  type DesiredEndpoint,
  type KernelFault,
} from '@skein/vxlan';

/** Longer messages are cut. */
const maxMessageLength = 300;
/** Faults that concern more come first, because long lists are cut at the end. */
const order = (fault: AgentFault): number =>
  fault.code === 'removal_failed' ? 0 : fault.endpointId === undefined ? 1 : 2;

export interface Refused {
  readonly desired: Desired;
  readonly netnsPrefix: string;
  readonly faults: readonly KernelFault[];
  /** Endpoints whose sandbox does not exist. */
  readonly waiting: readonly DesiredEndpoint[];
}

export function agentFaults({ desired, netnsPrefix, faults, waiting }: Refused): AgentFault[] {
  const found = new Map<string, AgentFault>();
  for (const { id: endpointId, sandbox } of waiting) {
    const message = `${sandbox} is not a network namespace on this host`;
    found.set(endpointId, { endpointId, code: 'sandbox_not_found', message });
  }
  for (const { change, code: reason, message: text } of faults) {
    const message = (clashOf(change, text) + text).slice(0, maxMessageLength);
    const endpointId = endpointOf(desired, change);
    const code = isRemoval(change) ? 'removal_failed' : reason;
    const vni = vniOf(change, netnsPrefix);
    const key = endpointId ?? `${vni ?? 'host'} ${code}`;
    if (found.has(key)) continue;
    if (endpointId !== null) found.set(key, { endpointId, code, message });
    else found.set(key, { ...(vni === undefined ? {} : { vni }), code, message });
  }
  return [...found.values()].sort((one, other) => order(one) - order(other));
}

/** What to do if another product's VXLAN device or socket is in the way. Empty for other failures. */
function clashOf(change: Change, reason: string): string {
  if (change.kind !== 'vxlan') return '';
  if (/VNI already exists|File exists/.test(reason)) {
    return `VNI ${change.vni} is in use on this host, for example by Docker Swarm; create the network again with another --vni: `;
  }
  if (!/Address already in use/.test(reason)) return '';
  return `UDP port ${change.vxlanPort} is in use on this host; free it, or set another SKEIN_VXLAN_PORT on all hosts: `;
}

/** A failed removal: the detached endpoint may still be reachable. */
function isRemoval({ kind, action }: Change): boolean {
  return action === 'remove' && (kind === 'veth' || kind === 'namespace');
}

/** The endpoint of this host that a failed change was for. Null if it was not for a single endpoint. */
function endpointOf(desired: Desired, change: Change): string | null {
  if (change.kind === 'veth' && change.action === 'put') return change.endpointId;
  if (change.kind === 'interface') return change.endpointId;
  const veth = portOf(change);
  if (veth === null || !('netns' in change)) return null;
  const endpoints = desired.networks.get(change.netns)?.endpoints ?? [];
  return endpoints.find((endpoint) => endpoint.veth === veth)?.id ?? null;
}

function portOf(change: Change): string | null {
  if (change.kind === 'port') return change.veth;
  if (change.kind === 'fdb') return change.port;
  return change.kind === 'source' && change.action === 'put' ? change.source.port : null;
}

function vniOf(change: Change, netnsPrefix: string): number | undefined {
  if ('netns' in change) return Number(change.netns.slice(netnsPrefix.length));
  if (change.kind === 'vni') return change.vni;
  return change.kind === 'member' ? memberParts(change.member).vni : undefined;
}
