// A list of its own for each network, beside the list of all. A proxy that reads only one gets no routes from containers in other networks.

import type { ShareNetwork } from '@skein/contracts';
import type { CatalogUpdate } from './catalog';

export interface List {
  apply(update: CatalogUpdate): void;
  close(): void;
}

export class NetworkLists {
  /** By the name of the network, which stays when Compose creates it again. */
  readonly #lists = new Map<string, List>();
  #networks: readonly ShareNetwork[] = [];
  #lostHosts: readonly string[] = [];

  constructor(private readonly open: (network: string, first: CatalogUpdate) => List) {}

  /** The update that adds a network has all of its endpoints. */
  apply(update: CatalogUpdate): void {
    this.#networks = update.networks ?? this.#networks;
    this.#lostHosts = update.lostHosts ?? this.#lostHosts;
    for (const [name, list] of this.#lists) {
      if (this.#networks.some((each) => each.name === name)) continue;
      list.close();
      this.#lists.delete(name);
    }
    for (const network of this.#networks) {
      const own: CatalogUpdate = {
        ...update,
        ...(update.networks && { networks: [network] }),
        put: update.put?.filter(({ networkId }) => networkId === network.id) ?? [],
      };
      const list = this.#lists.get(network.name);
      const first = { ...own, lostHosts: this.#lostHosts };
      if (list === undefined) this.#lists.set(network.name, this.open(network.name, first));
      else list.apply(own);
    }
  }
}
