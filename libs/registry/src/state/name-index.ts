// Index from names of networks and hosts to their ids, and of endpoints with certain labels.

import { allowAddressLabel, publishLabel } from '@skein/share';
import type { EndpointEntry, EntryChange, EntryState as State } from './entries';

export class NameIndex {
  readonly #networks = new Map<string, string>();
  readonly #hosts = new Map<string, string>();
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

  /** Must be called before the state applies the changes, because it reads the replaced names from `before`. */
  apply(changes: readonly EntryChange[], before: State): void {
    const latestNames = new Map<string, string | undefined>();
    for (const { kind, id, record } of changes) {
      if (kind === 'endpoint') this.#replaceEndpoint(id, record);
      if (kind !== 'network' && kind !== 'host') continue;
      const key = `${kind}/${id}`;
      const former = latestNames.get(key) ?? before[kind](id)?.name;
      latestNames.set(key, record?.name);
      move(kind === 'network' ? this.#networks : this.#hosts, id, former, record?.name);
    }
  }

  #replaceEndpoint(id: string, record: EndpointEntry | null): void {
    if (record?.shared === undefined) this.sharing.delete(id);
    else this.sharing.add(id);
    if (record?.labels[allowAddressLabel] !== undefined || record?.isAllowedByLabel)
      this.withAddressLabels.add(id);
    else this.withAddressLabels.delete(id);
    if (record?.labels[publishLabel] === undefined) this.publishing.delete(id);
    else this.publishing.add(id);
  }
}

/** All names that an endpoint has on its network. */
export function namesOf(endpoint: { name: string; aliases: readonly string[] }): string[] {
  return [...new Set([endpoint.name, ...endpoint.aliases])];
}

function move(index: Map<string, string>, id: string, from?: string, to?: string): void {
  if (from !== undefined && index.get(from) === id) index.delete(from);
  if (to !== undefined) index.set(to, id);
}
