// Decides whether a load balancer or a floating address should send new clients to this host. Pure.

import type { AgentFault, Share, ShareService } from '@skein/contracts';
import type { SharedPort } from '@skein/share';

export interface EdgeFacts {
  readonly isShuttingDown: boolean;
  readonly isDrained: boolean;
  /** The cluster has removed this host, or does not accept its agent. */
  readonly isRefused: boolean;
  readonly isCutOff: boolean;
  readonly share: Pick<Share, 'networks' | 'services'>;
  readonly lostHosts: ReadonlySet<string>;
  readonly faults: readonly AgentFault[];
}

/**
 * Returns why the host cannot serve all of these ports now, or undefined if it can. The text names
 * nothing of the cluster, because the caller needs no token.
 */
export function edgeRefusal(facts: EdgeFacts, ports: readonly SharedPort[]): string | undefined {
  if (facts.isShuttingDown) return 'this host is shutting down';
  if (facts.isDrained) return 'this host is drained';
  if (facts.isRefused) return 'the cluster refuses this host';
  if (facts.isCutOff) return 'this host is cut off from the other hosts';
  return ports.map((port) => portRefusal(facts, port)).find((reason) => reason !== undefined);
}

function portRefusal(facts: EdgeFacts, asked: SharedPort): string | undefined {
  const { share, faults, lostHosts } = facts;
  const name = `port ${asked.port}/${asked.protocol}`;
  const services = (share.services ?? []).filter(({ ports }) =>
    ports?.some((published) => covers(published, asked)),
  );
  if (services.length === 0) return `${name} is not published on this host`;
  for (const service of services) {
    if (faults.some(({ serviceId }) => serviceId === service.id))
      return `another program on this host has ${name}, or another port of its service`;
    if (faults.some((fault) => breaksNetwork(fault, service, share)))
      return `the agent has failed to program the network of ${name}`;
    const serving = service.backends.filter(({ state }) => state === 'serving');
    if (serving.length === 0) return `no backend of ${name} serves`;
    if (serving.every(({ host }) => lostHosts.has(host)))
      return `this host reaches no backend of ${name}`;
  }
  return undefined;
}

function covers(published: SharedPort, asked: SharedPort): boolean {
  const { protocol, address, port, count = 1 } = published;
  const isInRange = asked.port >= port && asked.port + (asked.count ?? 1) <= port + count;
  const anyOfFamily = asked.address?.includes(':') ? '::' : '0.0.0.0';
  const isAtAddress =
    asked.address === undefined || [undefined, anyOfFamily, asked.address].includes(address);
  return protocol === asked.protocol && isInRange && isAtAddress;
}

function breaksNetwork(
  { code, vni, endpointId }: AgentFault,
  { networkId }: ShareService,
  { networks }: EdgeFacts['share'],
): boolean {
  if (code !== 'program_failed' || endpointId !== undefined) return false;
  return vni === undefined || vni === networks.find(({ id }) => id === networkId)?.vni;
}
