// The name of a service, of a container and its hostname belong to one project (P16). For clients
// of other projects, that is the one whose service is the oldest. Only an alias is shared.

import { givenNames } from '../overlay/given-names';
import { plainNameOf, serviceNameOf } from './projects';
import { hostnameLabel } from './service-labels';
import {
  placementOf,
  placementOfItem,
  type PlacedItem,
  type PlacedRecord,
} from './stored-placement';

export interface Owner {
  /** Absent for all containers of `docker run`. */
  readonly project?: string | undefined;
  /** As in its placement. */
  readonly since: number;
}

export function oldestOf<Some extends Owner>(owners: readonly Some[]): Some | undefined {
  const order = (one: Owner, other: Owner): number =>
    one.since - other.since || ((one.project ?? '') < (other.project ?? '') ? -1 : 1);
  return owners.toSorted(order)[0];
}

export interface Ownership extends Owner {
  /** The name of its service's record. */
  readonly service: string | undefined;
  readonly names: readonly string[];
}

export function ownershipOf(endpoint: PlacedRecord): Ownership | undefined {
  const placement = placementOf(endpoint);
  if (placement === undefined) return undefined;
  const { name, shared, labels } = endpoint;
  const names = [shared?.name ?? name, labels?.[hostnameLabel], plainNameOf(endpoint)];
  const { project, since } = placement;
  return {
    project,
    since,
    service: serviceNameOf(endpoint),
    names: names.filter((own) => own !== undefined),
  };
}

/**
 * Leaves out the endpoints that have the name for another project than its record is for. The
 * containers of that project may all be `stopped`.
 */
export function withoutOtherOwners<Endpoint>(
  name: string,
  endpoints: readonly Endpoint[],
  ownership: (endpoint: Endpoint) => Ownership | undefined,
  stopped: () => Iterable<Endpoint> = () => [],
): readonly Endpoint[] {
  const ownerOf = (endpoint: Endpoint): Ownership | undefined => {
    const own = ownership(endpoint);
    return own?.names.includes(name) ? own : undefined;
  };
  const owners = endpoints.map(ownerOf);
  const running = owners.filter((owner) => owner !== undefined);
  const isMember = ({ service }: Ownership): boolean => service === name;
  const isPlain = (owner: Ownership): boolean =>
    isMember(owner) && owner.project === running[0]?.project;
  if (running.every(isPlain)) return endpoints;
  const all = [...running, ...[...stopped()].flatMap((endpoint) => ownerOf(endpoint) ?? [])];
  const first = oldestOf(all.some(isMember) ? all.filter(isMember) : all);
  return endpoints.filter((_, at) => !owners[at] || owners[at].project === first?.project);
}

/** The fields of a share's item that tell which names it owns. */
export interface OwningItem extends PlacedItem {
  readonly aliases: readonly string[];
  readonly sharedName?: string | undefined;
  readonly hostname?: string | undefined;
  readonly given?: Pick<OwningItem, 'name' | 'aliases' | 'service'> | undefined;
}

/** As `ownershipOf`. A container that starts has its placement before its names. */
export function ownershipOfItem(item: OwningItem): Ownership | undefined {
  const { placement, project = placement?.project, sharedName, hostname = '' } = item;
  if (project === undefined && placement === undefined) return undefined;
  const { name, aliases, service } = givenNames(item);
  const plainName = item.project === undefined ? placement?.name : (item.plainName ?? service);
  const names = new Set([plainName, sharedName ?? name, aliases.includes(hostname) && hostname]);
  const since = placementOfItem(item)?.since ?? 0;
  return { project, since, service, names: [...names].filter((own) => typeof own === 'string') };
}
