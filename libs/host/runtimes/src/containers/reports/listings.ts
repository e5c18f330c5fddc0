// The listings of containers for a network with `discovery`. Pure.

import { jsonBytes, type ShareEndpoint, type ShareNetwork } from '@skein/contracts';
import { maxListingBytes, namedVariables, type Listing, type Listings } from '@skein/share';
import type { Container } from '../container';

/**
 * The field for a description of the endpoint. `engineName` is the runtime's name for the network.
 * Empty if the network is not known yet, or has no discovery and nothing must be removed.
 */
export function listingsField(
  network: ShareNetwork | undefined,
  committed: ShareEndpoint | undefined,
  containers: readonly Container[],
  engineName?: string,
): { listings?: Listings | null } {
  if (network === undefined) return {};
  if (network.discovery !== true) return committed?.listings ? { listings: null } : {};
  const listings = containers.map((container): Listing => ({
    id: container.id,
    name: container.pod?.holderName ?? container.name,
    ...(engineName && { network: engineName }),
    image: container.image,
    createdAt: container.createdAtMs,
    hasHealthCheck: container.health !== undefined,
    labels: container.labels,
    ports: [...new Set(container.exposedPorts.flatMap(singlePorts))],
    env: namedVariables(container.env, network.discoveryEnv),
  }));
  return { listings: jsonBytes(listings) > maxListingBytes ? 'too-large' : listings };
}

function singlePorts(text: string): string[] {
  const [, first, last = first, protocol = 'tcp'] =
    /^(\d{1,5})(?:-(\d{1,5}))?(?:\/([a-z]+))?$/.exec(text.toLowerCase()) ?? [];
  const length = first === undefined ? 0 : Number(last) - Number(first) + 1;
  return Array.from({ length }, (_, at) => `${Number(first) + at}/${protocol}`);
}
