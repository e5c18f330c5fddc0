// The hosts of a network. A host belongs to a network for as long as it can send frames there
// without asking a manager. Refusals, lists, shares, the MTU and waits all start from this one set.

import type { EndpointFact } from './facts';
import { isOfRuntime } from './overlay/runtime-endpoints';

/**
 * Why a host belongs to a network. Lists show the first reason that a host has.
 *
 * - `containers`: its container runtimes have attached endpoints.
 * - `endpoints`: an operator has attached endpoints on it.
 * - `stopped`: it keeps the addresses of stopped containers.
 * - `spares`: it has addresses for new containers.
 * - `ports`: it accepts a published port.
 * - `egress`: a route leads the network's outbound traffic to it.
 * - `detached`: it has not confirmed that it has unplugged its last endpoints.
 */
export const hostReasons = [
  'containers',
  'endpoints',
  'stopped',
  'spares',
  'ports',
  'egress',
  'detached',
] as const;
export type HostReason = (typeof hostReasons)[number];

/** Such a host gets all endpoints of the network in its share. */
export const withAddresses: readonly HostReason[] = [
  'containers',
  'endpoints',
  'stopped',
  'spares',
];
/** The other hosts exchange frames with such a host, so its underlay limits the MTU. */
export const withTraffic: readonly HostReason[] = [...withAddresses, 'ports', 'egress'];

export function reasonOfAttached(endpoint: Parameters<typeof isOfRuntime>[0]): HostReason {
  return isOfRuntime(endpoint) ? 'containers' : 'endpoints';
}

export function reasonOfKept({ keptAs }: Pick<EndpointFact, 'keptAs'>): HostReason {
  return keptAs === 'spare' ? 'spares' : 'stopped';
}

export class NetworkHosts {
  /** The hosts with a reason of `withAddresses`. */
  readonly withAddresses = new Set<string>();
  /** The hosts with the reason `ports`. */
  readonly withPorts = new Set<string>();
  /** The hosts with the reason `egress`. */
  readonly withEgress = new Set<string>();
  /** By host. Invariant: each host has a count above zero. */
  readonly #counts = new Map<string, Partial<Record<HostReason, number>>>();

  get size(): number {
    return this.#counts.size;
  }

  /** Returns true if the host has got its first address in the network, or lost its last one. */
  change(hostId: string, reason: HostReason, by: 1 | -1): boolean {
    const counts = this.#counts.get(hostId) ?? {};
    counts[reason] = (counts[reason] ?? 0) + by;
    this.#counts.set(hostId, counts);
    if (!this.has(hostId)) this.#counts.delete(hostId);
    const { size } = this.withAddresses;
    this.withAddresses[this.has(hostId, withAddresses) ? 'add' : 'delete'](hostId);
    this.withPorts[this.has(hostId, ['ports']) ? 'add' : 'delete'](hostId);
    this.withEgress[this.has(hostId, ['egress']) ? 'add' : 'delete'](hostId);
    return this.withAddresses.size !== size;
  }

  /** Returns the number of the host's endpoints or addresses that give it this reason. */
  count(hostId: string, reason: HostReason): number {
    return this.#counts.get(hostId)?.[reason] ?? 0;
  }

  has(hostId: string, reasons: readonly HostReason[] = hostReasons): boolean {
    const counts = this.#counts.get(hostId);
    return counts !== undefined && reasons.some((reason) => (counts[reason] ?? 0) > 0);
  }

  ids(reasons: readonly HostReason[] = hostReasons): string[] {
    return [...this.#counts.keys()].filter((hostId) => this.has(hostId, reasons));
  }

  /** Returns the first of the reasons that the host has. */
  reasonOf(hostId: string, reasons: readonly HostReason[] = hostReasons): HostReason | undefined {
    return reasons.find((reason) => this.count(hostId, reason) > 0);
  }
}

/** What a host has in a network, in words. */
export const hostReasonTexts: Readonly<Record<HostReason, string>> = {
  containers: 'containers',
  endpoints: 'endpoints',
  stopped: 'stopped containers',
  spares: 'spare addresses',
  ports: 'published ports',
  egress: 'egress routes',
  detached: 'detached endpoints',
};

/** Returns what an operator does so that a host loses its reason to belong to a network. */
export function leavingRemedy(host: string, reason: HostReason, isDown: boolean): string {
  // Invariant (P1): only the host itself can say that it does not use its addresses.
  if (isDown) return `start ${host}, or if it is lost for good, run 'skein host remove ${host}'`;
  return {
    containers: `disconnect the containers on ${host}`,
    endpoints: `detach the endpoints on ${host}`,
    stopped: `remove the stopped containers on ${host}`,
    spares: `run 'skein host drain ${host}', which takes its spares back, and undrain it later`,
    ports: `publish the ports with --hosts that leave ${host} out`,
    egress: `add the routes again with --via-hosts that leave ${host} out`,
    detached: `wait until ${host} has unplugged them`,
  }[reason];
}
