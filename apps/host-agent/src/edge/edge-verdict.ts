// Decides whether a load balancer or a failover address should send new clients to this host. Pure.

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
  /** Of the `triedHosts`, those that do not answer in the overlay. */
  readonly silentHosts: ReadonlySet<string>;
  readonly faults: readonly AgentFault[];
}

/** If this many hosts are silent, the fault is most likely on this one. */
const maxTriedHosts = 3;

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
  const { share, faults, lostHosts, silentHosts } = facts;
  const name = `port ${asked.port}/${asked.protocol}`;
  const services = (share.services ?? []).filter(({ ports }) =>
    ports?.some((published) => covers(published, asked)),
  );
  if (services.length === 0) return `${name} is not published on this host`;
  for (const service of services) {
    if (faults.some(({ serviceId }) => serviceId === service.id))
      return `a program or the firewall of this host blocks ${name}, or another port of its service`;
    if (faults.some((fault) => breaksNetwork(fault, service, share)))
      return `the agent has failed to program the network of ${name}`;
    if (!service.backends.some(({ state }) => state === 'serving'))
      return `no backend of ${name} serves`;
    if (triedHosts(service, lostHosts).every((host) => silentHosts.has(host)))
      return `this host reaches no backend of ${name}`;
  }
  return undefined;
}

/** Returns a few of the hosts on which the service has a backend that serves. */
export function triedHosts({ backends }: ShareService, lostHosts: ReadonlySet<string>): string[] {
  const serving = backends.filter(({ host, state }) => state === 'serving' && !lostHosts.has(host));
  return [...new Set(serving.map(({ host }) => host))].slice(0, maxTriedHosts);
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
