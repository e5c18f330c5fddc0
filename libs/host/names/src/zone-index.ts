// Finds the endpoints of a network by each of their names.

import { append } from '@skein/basics';
import { givenNames, isContainerId, secondCopies, type Copy } from '@skein/share';
import { allNames, nameWithProject, type OwnedNames } from './stopped-names';

interface Names {
  readonly name: string;
  readonly aliases: readonly string[];
  readonly service?: string | undefined;
}

export interface NamedEndpoint extends Names {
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
  readonly copy?: Copy | undefined;
  readonly withheld?: readonly string[] | undefined;
  readonly wantsAddress?: true | undefined;
  readonly user?: string | undefined;
  readonly shortNames?: readonly string[] | undefined;
}

export function ownedNamesOf(endpoint: NamedEndpoint): OwnedNames {
  const { name, aliases, service } = givenNames(endpoint);
  return { name, aliases, service, project: endpoint.project, plainName: endpoint.plainName };
}

type Index<Endpoint> = Map<string, Endpoint[]>;

export class ZoneIndex<Endpoint extends NamedEndpoint> {
  /** By name and alias. */
  readonly names: Index<Endpoint> = new Map();
  readonly services: Index<Endpoint> = new Map();
  /** By the service with its project, such as `app.shop`. */
  readonly ofProjects: Index<Endpoint> = new Map();
  readonly ofDownHosts: Index<Endpoint> = new Map();
  /** By the names that do not lead to them: those of a second copy, and another project's. */
  readonly unserved: Index<Endpoint> = new Map();
  /** The containers of rootless users, by their short names. */
  readonly shortNames: Index<Endpoint> = new Map();
  /** The endpoints of this host, by their sandboxes. */
  readonly sandboxes: Index<Endpoint> = new Map();
  readonly #copies: Index<Endpoint> = new Map();
  readonly #seconds = new Set<Endpoint>();

  add(endpoint: Endpoint): void {
    this.#enter(endpoint);
    if (endpoint.copy === undefined) return;
    append(this.#copies, endpoint.copy.of, endpoint);
    this.#findSeconds(endpoint.copy);
  }

  remove(endpoint: Endpoint): void {
    this.#leave(endpoint);
    if (endpoint.copy === undefined) return;
    this.#seconds.delete(endpoint);
    remove(this.#copies, endpoint.copy.of, endpoint);
    this.#findSeconds(endpoint.copy);
  }

  #findSeconds({ of }: Copy): void {
    const copies = this.#copies.get(of) ?? [];
    const seconds = secondCopies(copies);
    for (const endpoint of copies) {
      if (seconds.has(endpoint) === this.#seconds.has(endpoint)) continue;
      this.#leave(endpoint);
      this.#seconds[seconds.has(endpoint) ? 'add' : 'delete'](endpoint);
      this.#enter(endpoint);
    }
  }

  #enter(endpoint: Endpoint): void {
    for (const [index, name] of this.#entriesOf(endpoint)) append(index, name, endpoint);
  }

  #leave(endpoint: Endpoint): void {
    for (const [index, name] of this.#entriesOf(endpoint)) remove(index, name, endpoint);
  }

  /** Each name with the index that it belongs to. */
  *#entriesOf(endpoint: Endpoint): Generator<[Index<Endpoint>, string]> {
    const owned = ownedNamesOf(endpoint);
    const { name, aliases, service, plainName } = owned;
    const { sandbox, isHostDown } = endpoint;
    if (sandbox !== undefined && !isHostDown) yield [this.sandboxes, sandbox.netns];
    for (const short of endpoint.shortNames ?? []) yield [this.shortNames, short];
    if (this.#seconds.has(endpoint)) {
      // Its id can mean no other container.
      for (const own of allNames(owned))
        yield [isContainerId(own) ? this.names : this.unserved, own];
      return;
    }
    for (const own of nameWithProject(owned)) yield [this.ofProjects, own];
    if (plainName !== undefined) yield [this.unserved, plainName];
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
