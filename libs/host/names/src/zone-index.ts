// Finds the endpoints of a network by each of their names.

import { append } from '@skein/basics';
import { givenNames, isContainerId, isSecondCopyItem, ownershipOfItem } from '@skein/share';
import type { PlacedItem } from '@skein/share';
import { allNames, ownNamesOf, type OwnedNames } from './stopped-names';

interface Names {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly service?: string | undefined;
}

export interface NamedEndpoint extends Names, Pick<PlacedItem, 'placement' | 'copy' | 'use'> {
  readonly host?: string;
  /** Its names resolve only if no other endpoint has them. */
  readonly isHostDown?: true | undefined;
  readonly hostname?: string | undefined;
  /** The service of a container of `compose run`. */
  readonly oneOffOf?: string | undefined;
  /** The original names. Elsewhere, characters that DNS labels don't allow are replaced by dashes. */
  readonly given?: Names | undefined;
  /** Why it cannot serve. Absent: it can. */
  readonly unready?: string | undefined;
  /** With prefix length. */
  readonly addresses: readonly string[];
  /** Only set on the endpoint's own host. */
  readonly sandbox?: { readonly netns: string } | undefined;
  /** The schema of a share's endpoint explains the following fields. */
  readonly project?: string | undefined;
  readonly plainName?: string | undefined;
  readonly sharedName?: string | undefined;
  readonly wantsAddress?: true | undefined;
  readonly user?: string | undefined;
}

const owned = new WeakMap<NamedEndpoint, OwnedNames>();

export function ownedNamesOf(endpoint: NamedEndpoint): OwnedNames {
  return owned.getOrInsertComputed(endpoint, () => {
    const { name, aliases, service } = givenNames(endpoint);
    const ownership = ownershipOfItem(endpoint);
    const { plainName, hostname } = endpoint;
    return { name, aliases, service, project: ownership?.project, plainName, hostname, ownership };
  });
}

/** Returns the names of a rootless user's container by their short forms. A service comes first. */
export function namesByShortForm({ name, aliases, service }: Names): Map<string, string> {
  const names = new Map<string, string>();
  for (const full of [service, name, ...aliases]) {
    // A service has its project between the short name and the domain.
    const [short, ...rest] = full?.split('.') ?? [];
    const hasShortForm = full === service || rest.length === 1;
    if (full && short && hasShortForm && !names.has(short)) names.set(short, full);
  }
  return names;
}

type Index<Endpoint> = Map<string, Endpoint[]>;

export class ZoneIndex<Endpoint extends NamedEndpoint> {
  /** By name and alias. */
  readonly names: Index<Endpoint> = new Map();
  readonly services: Index<Endpoint> = new Map();
  /** By the names that they share with no other project, such as `app` and `app.shop`. */
  readonly owners: Index<Endpoint> = new Map();
  readonly ofDownHosts: Index<Endpoint> = new Map();
  /** By their names, which do not lead to them. */
  readonly secondCopies: Index<Endpoint> = new Map();
  /** The containers of rootless users, by their short names. */
  readonly shortNames: Index<Endpoint> = new Map();
  /** The endpoints of this host, by their sandboxes. */
  readonly sandboxes: Index<Endpoint> = new Map();

  add(endpoint: Endpoint): void {
    for (const [index, name] of this.#entriesOf(endpoint)) append(index, name, endpoint);
  }

  remove(endpoint: Endpoint): void {
    for (const [index, name] of this.#entriesOf(endpoint)) remove(index, name, endpoint);
  }

  /** Each name with the index that it belongs to. */
  *#entriesOf(endpoint: Endpoint): Generator<[Index<Endpoint>, string]> {
    const names = ownedNamesOf(endpoint);
    const { name, aliases, service } = names;
    const { sandbox, isHostDown, user } = endpoint;
    if (sandbox !== undefined && !isHostDown) yield [this.sandboxes, sandbox.netns];
    for (const own of ownNamesOf(names)) yield [this.owners, own];
    if (isSecondCopyItem(endpoint)) {
      // Its id can mean no other container.
      for (const own of allNames(names))
        yield [isContainerId(own) ? this.names : this.secondCopies, own];
      return;
    }
    for (const short of user ? namesByShortForm(names).keys() : []) yield [this.shortNames, short];
    if (isHostDown) {
      for (const own of new Set([name, ...aliases, service ?? name])) yield [this.ofDownHosts, own];
      return;
    }
    for (const own of [name, ...aliases]) yield [this.names, own];
    if (service !== undefined) yield [this.services, service];
  }
}

function remove<Endpoint>(index: Index<Endpoint>, name: string, endpoint: Endpoint): void {
  const left = index.get(name)?.filter((other) => other !== endpoint) ?? [];
  if (left.length === 0) index.delete(name);
  else index.set(name, left);
}
