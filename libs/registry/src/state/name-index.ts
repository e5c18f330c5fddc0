// Index from names of networks and hosts, and from other spellings of endpoints' names, to their ids, updated with each change of a record.

import { allowAddressLabel, labelOf, publishLabel } from '@skein/share';
import type { EndpointEntry, EntryChange, EntryState as State } from './entries';

type Named = Extract<EntryChange, { kind: 'network' | 'host' | 'endpoint' }>;

export class NameIndex {
  readonly #networks = new Map<string, string>();
  readonly #hosts = new Map<string, string>();
  /** Endpoint names that are not DNS labels, such as `my_db`, by the label `my-db` under which earlier releases listed them. */
  readonly #labels = new NamesOfNetworks();
  /** Ids of the endpoints that have the label for further addresses, or addresses from it. */
  readonly withAddressLabels = new Set<string>();
  /** Ids of the endpoints that share names with their holders. */
  readonly sharing = new Set<string>();

  /** Ids of the endpoints with a label that publishes ports. */
  readonly publishing = new Set<string>();

  network(name: string): string | undefined {
    return this.#networks.get(name);
  }

  host(name: string): string | undefined {
    return this.#hosts.get(name);
  }

  endpointByLabel(networkId: string, label: string): string | undefined {
    return this.#labels.get(networkId, label);
  }

  /** Must be called before the state applies the changes, because it reads the replaced names from `before`. */
  apply(changes: readonly EntryChange[], before: State): void {
    const latest = new Map<string, Named>();
    for (const change of changes) {
      if (change.kind !== 'network' && change.kind !== 'host' && change.kind !== 'endpoint')
        continue;
      const key = `${change.kind}/${change.id}`;
      const known = latest.get(key)?.record ?? this.#recordOf(change, before);
      latest.set(key, change);
      this.#replace(change, known);
    }
  }

  #recordOf(change: Named, before: State): Named['record'] {
    if (change.kind === 'network') return before.network(change.id) ?? null;
    if (change.kind === 'host') return before.host(change.id) ?? null;
    return before.endpoint(change.id) ?? null;
  }

  #replace(change: Named, known: Named['record']): void {
    switch (change.kind) {
      case 'network':
        return move(this.#networks, change.id, known?.name, change.record?.name);
      case 'host':
        return move(this.#hosts, change.id, known?.name, change.record?.name);
      case 'endpoint':
        return this.#replaceEndpoint(change.id, known as EndpointEntry | null, change.record);
    }
  }

  #replaceEndpoint(id: string, known: EndpointEntry | null, record: EndpointEntry | null): void {
    if (record?.shared === undefined) this.sharing.delete(id);
    else this.sharing.add(id);
    if (record?.labels[allowAddressLabel] !== undefined || record?.isAllowedByLabel)
      this.withAddressLabels.add(id);
    else this.withAddressLabels.delete(id);
    if (record?.labels[publishLabel] === undefined) this.publishing.delete(id);
    else this.publishing.add(id);
    if (known !== null) {
      this.#labels.delete(known.networkId, labelsOf(known), id);
    }
    if (record !== null) {
      this.#labels.set(record.networkId, labelsOf(record), id);
    }
  }
}

/** Ids by network and name. */
class NamesOfNetworks {
  readonly #networks = new Map<string, Map<string, string>>();

  get(networkId: string, name: string): string | undefined {
    return this.#networks.get(networkId)?.get(name);
  }

  set(networkId: string, names: readonly string[], id: string): void {
    if (names.length === 0) return;
    let known = this.#networks.get(networkId);
    if (known === undefined) this.#networks.set(networkId, (known = new Map()));
    for (const name of names) known.set(name, id);
  }

  /** Keeps names that meanwhile belong to another id. */
  delete(networkId: string, names: readonly string[], id: string): void {
    const known = this.#networks.get(networkId);
    for (const name of names) if (known?.get(name) === id) known.delete(name);
    if (known?.size === 0) this.#networks.delete(networkId);
  }
}

function labelsOf(endpoint: EndpointEntry): string[] {
  return namesOf(endpoint).flatMap((name) => {
    const label = labelOf(name);
    return label === undefined || label === name ? [] : [label];
  });
}

/** All names that an endpoint has on its network. */
export function namesOf(endpoint: { name: string; aliases: readonly string[] }): string[] {
  return [...new Set([endpoint.name, ...endpoint.aliases])];
}

function move(index: Map<string, string>, id: string, from?: string, to?: string): void {
  if (from !== undefined && index.get(from) === id) index.delete(from);
  if (to !== undefined) index.set(to, id);
}
