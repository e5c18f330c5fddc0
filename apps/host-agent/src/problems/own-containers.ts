// The containers of this host, as problems name them. Pure.

import type { ReportedProblem, Share, ShareEndpoint } from '@skein/contracts';
import { givenNames } from '@skein/share';

export interface OwnContainer {
  readonly endpoint: ShareEndpoint;
  readonly netns: string;
  /** Such as "web-1 on h2". */
  readonly place: string;
  /** Its network lets nothing out. */
  readonly isInternal: boolean;
  readonly subject: Required<Pick<ReportedProblem, 'network' | 'name'>>;
}

/** Returns one for each endpoint that is not ending. */
export function ownContainers({ networks, endpoints }: Share, hostId: string): OwnContainer[] {
  const byId = new Map(networks.map((network) => [network.id, network]));
  // Only the endpoints of this host have a sandbox.
  return endpoints.flatMap((endpoint) => {
    const { sandbox, networkId, unready } = endpoint;
    if (sandbox === undefined || unready === 'stopping' || unready === 'stopped') return [];
    const name = endpoint.sharedName ?? givenNames(endpoint).name;
    const { service = name } = givenNames(endpoint);
    const { name: network = networkId, internal: isInternal = false } = byId.get(networkId) ?? {};
    const subject = { network, name: service };
    return { endpoint, netns: sandbox.netns, place: `${name} on ${hostId}`, isInternal, subject };
  });
}
