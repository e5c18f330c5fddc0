// Decides what its networks demand of a container that Docker may connect to its own bridge. Pure.

import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { canonicalAddress, hasOutbound } from '@skein/dataplane';
import { address, cidr, contains, formatAddress } from '@skein/ip';
import type { MappedPort } from '@skein/kernel';
import type { Exit } from '@skein/netlink';
import { hasEgress } from '@skein/share';
import type { JoinedSandbox } from '../plugin-core';

export interface Confinement {
  /**
   * `routed`: it uses Skein's address and default route. `closed`: its port on the bridge may also
   * only reply. `unknown`: the share lacks one of its networks.
   */
  readonly state: 'free' | 'routed' | 'closed' | 'unknown';
  /** In the order in which Docker would choose the gateway if the container had no `-p`. */
  readonly exits: readonly Exit[];
  /** The path that the container was reported with. */
  readonly path: string | undefined;
  readonly ports: readonly MappedPort[] | undefined;
  /** Docker has finished the container's start, or has given it up. */
  readonly isStarted: boolean;
}

export interface ShareFacts {
  readonly network: (id: string) => ShareNetwork | undefined;
  readonly endpoint: (id: string) => ShareEndpoint | undefined;
}

interface Candidate {
  readonly exits: readonly Exit[];
  readonly isOutbound: boolean;
  readonly priority: number;
  readonly name: string;
}

export function confinementOf({ endpoints }: JoinedSandbox, share: ShareFacts): Confinement {
  const attachments = endpoints.map((joined) => ({
    joined,
    endpoint: share.endpoint(joined.id),
    network: share.network(joined.networkId),
  }));
  const external = attachments.flatMap(({ joined, endpoint, network }) =>
    network && !network.internal && !joined.isInternal ? { joined, endpoint, network } : [],
  );
  const confining = external.filter(({ network }) => network.confined === true);
  const candidates = (confining.length === 0 ? [] : external).map(
    ({ joined: { gatewayRank, yieldsRoute }, endpoint, network }): Candidate => ({
      exits: endpoint ? exitsOf(network, endpoint) : [],
      isOutbound: hasOutbound(network),
      // A network that has just been connected must not take the route before its rank is known.
      priority: !yieldsRoute && gatewayRank ? gatewayRank.priority : Number.MIN_SAFE_INTEGER,
      name: gatewayRank?.network ?? network.name,
    }),
  );
  const isClosed = confining.some(
    ({ network }) => network.policy === 'deny' || hasEgress(network) || !hasOutbound(network),
  );
  const isUnknown = attachments.some(({ network }) => network === undefined);
  const otherwise = confining.length > 0 ? 'routed' : 'free';
  return {
    state: isClosed ? 'closed' : isUnknown ? 'unknown' : otherwise,
    exits: candidates.sort(inDockersOrder).flatMap(({ exits }) => exits),
    path: attachments.find(({ endpoint }) => endpoint?.sandbox)?.endpoint?.sandbox?.netns,
    ports: endpoints.find(({ mappedPorts }) => mappedPorts)?.mappedPorts,
    isStarted: attachments.every(
      ({ endpoint }) => endpoint === undefined || endpoint.sandbox !== undefined,
    ),
  };
}

/**
 * Among the networks with outbound traffic, Docker prefers the higher `gw_priority`, then one with
 * both families, then the name. Any other network only carries the mapped ports.
 */
function inDockersOrder(one: Candidate, other: Candidate): number {
  return (
    Number(other.isOutbound) - Number(one.isOutbound) ||
    other.priority - one.priority ||
    other.exits.length - one.exits.length ||
    (one.name < other.name ? -1 : 1)
  );
}

function exitsOf(network: ShareNetwork, { addresses }: ShareEndpoint): Exit[] {
  return addresses.map(canonicalAddress).flatMap((own) => {
    const subnet = network.subnets.find((each) => contains(cidr(each.cidr), address(own)));
    const gateway = subnet && formatAddress(address(subnet.gateway));
    return gateway ? { networkId: network.id, address: own, gateway } : [];
  });
}
