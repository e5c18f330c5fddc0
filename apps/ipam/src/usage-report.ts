// The used and free addresses of a network and their holders, read from the store at one revision without the network's actor.

import { Inject, Injectable } from '@nestjs/common';
import { callOptions, NetworkCatalog } from '@skein/address-service';
import {
  keys,
  type AddressRecord,
  type HostRecord,
  type ParsedRequestOf,
  type ReplyOf,
  type usageContract,
} from '@skein/contracts';
import { countUsage } from '@skein/ipam';
import type { RequestContext } from '@skein/messaging';
import { STORE } from '@skein/service-boot';
import { parseValue, readAll, type CallOptions, type Store } from '@skein/store-client';

interface Addresses {
  readonly networkId: string;
  readonly revision: number;
  readonly all: readonly { readonly sortable: string; readonly record: AddressRecord }[];
}

@Injectable()
export class UsageReport {
  /** Addresses of the network that a client reads page by page. */
  private latest: Addresses | undefined;

  constructor(
    @Inject(STORE) private readonly store: Store,
    @Inject(NetworkCatalog) private readonly catalog: NetworkCatalog,
  ) {}

  /** `cursor` is the sortable form of the last address of the previous page. */
  async read(
    request: ParsedRequestOf<typeof usageContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof usageContract>> {
    const { record: network } = await this.catalog.find(request.network, context);
    const read = await this.addressesOf(network.id, context);
    const { all, revision } = read;
    const records = all.map(({ record }) => record);
    const now = Date.now();
    const { cursor = '', limit } = request;
    const isListed = ({ state, isKept, until = 0 }: AddressRecord): boolean =>
      state === 'held' ? isKept !== true : until > now;
    const rest = all.filter(({ sortable, record }) => sortable > cursor && isListed(record));
    const last = rest.length > limit ? rest[limit - 1] : undefined;
    this.latest = last === undefined ? undefined : read;
    return {
      networkId: network.id,
      revision,
      subnets: countUsage(network, records, now, await this.downHosts(records, context)),
      holders: rest.slice(0, limit).map(({ record }) => record),
      ...(last === undefined ? {} : { cursor: last.sortable }),
    };
  }

  /** Returns the hosts that keep idle addresses and are not up. */
  private async downHosts(
    records: readonly AddressRecord[],
    context: RequestContext,
  ): Promise<Set<string>> {
    const ids = new Set(records.flatMap(({ isKept, host }) => (isKept && host) ?? []));
    const found = await Promise.all(
      [...ids].map((id) => this.store.get(keys.host(id), callOptions(context))),
    );
    const hosts = found.flatMap((kv) => (kv === undefined ? [] : parseValue<HostRecord>(kv)));
    return new Set(hosts.filter(({ state }) => state !== 'up').map(({ id }) => id));
  }

  /** Clients read large networks page by page. The addresses are read from the store only once, unless they change. */
  private async addressesOf(networkId: string, context: RequestContext): Promise<Addresses> {
    const prefix = keys.addresses(networkId);
    const options = callOptions(context);
    const { latest } = this;
    if (latest?.networkId === networkId) {
      const revision = await this.revisionIfUnchanged(latest, options);
      if (revision !== null) return { ...latest, revision };
    }
    const { kvs, revision } = await readAll(this.store, { prefix }, options);
    const all = kvs.map((kv) => ({
      sortable: kv.key.slice(prefix.length),
      record: parseValue<AddressRecord>(kv),
    }));
    return { networkId, revision, all };
  }

  /** The store's current revision, or null if addresses have changed: written since then, or deleted, which shows in their number. */
  private async revisionIfUnchanged(
    { networkId, revision, all }: Addresses,
    options: CallOptions,
  ): Promise<number | null> {
    const span = { key: keys.addresses(networkId), prefix: true, keysOnly: true, limit: 1 };
    const now = await this.store.range({ ...span, minModRevision: revision + 1 }, options);
    return now.kvs.length === 0 && now.count === all.length ? now.revision : null;
  }
}
