// The listings of containers for a network with `discovery`, from the inspections of Docker and Podman. Pure.

import { jsonBytes, type ShareEndpoint, type ShareNetwork } from '@skein/contracts';
import { maxListingBytes, namedVariables, type Listing, type Listings } from '@skein/share';

/** The part of an inspection that both runtimes have. */
export interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly Created: string;
  readonly State: { readonly Health?: { readonly Status: string } | null | undefined };
  readonly Config: {
    readonly Image: string;
    readonly Labels: Readonly<Record<string, string>>;
    readonly Env?: readonly string[] | null | undefined;
    readonly ExposedPorts?: object | null | undefined;
  };
}

/**
 * The field for a description of the endpoint. `engineName` is the runtime's name for the network. Empty if the network is not known yet,
 * or has no discovery and nothing must be removed.
 */
export function listingsField(
  network: ShareNetwork | undefined,
  committed: ShareEndpoint | undefined,
  containers: readonly Inspected[],
  engineName?: string,
): { listings?: Listings | null } {
  if (network === undefined) return {};
  if (network.discovery !== true) return committed?.listings ? { listings: null } : {};
  const listings = containers.map(({ Id, Name, Created, State, Config }): Listing => ({
    id: Id,
    name: Name.replace(/^\//, ''),
    ...(engineName !== undefined && { network: engineName }),
    image: Config.Image,
    createdAt: Math.max(0, Date.parse(Created) || 0),
    hasHealthCheck: Boolean(State.Health?.Status),
    labels: Config.Labels,
    ports: [...new Set(Object.keys(Config.ExposedPorts ?? {}).flatMap(singlePorts))],
    env: namedVariables(Config.Env ?? [], network.discoveryEnv),
  }));
  return { listings: jsonBytes(listings) > maxListingBytes ? 'too-large' : listings };
}

/** Engines keep the form that their client has sent, such as `80`, `53/UDP` or `8000-8009/tcp`. */
function singlePorts(text: string): string[] {
  const [, first, last = first, protocol = 'tcp'] =
    /^(\d{1,5})(?:-(\d{1,5}))?(?:\/([a-z]+))?$/.exec(text.toLowerCase()) ?? [];
  const length = first === undefined ? 0 : Number(last) - Number(first) + 1;
  return Array.from({ length }, (_, at) => `${Number(first) + at}/${protocol}`);
}
