// Decides which parts of another host's statement correct this host's committed share. Pure.
//
// Invariant (P1): a host speaks only for addresses that the committed share gives to it. So a host that was removed, or has missed that an
// address was taken from it, changes nothing here.

import type { Share, ShareEndpoint } from '@skein/contracts';
import { cidr, contains, parseAddress } from '@skein/ip';
import { canonicalJson } from '@skein/share';
import { bare, type BackendStates, type Correction } from '../current-share';
import { allowedAddressesOf } from '../own/own-endpoint';
import { backendItem, backendStatesIn, type Entry, type Statement } from './statement';

export interface Trust {
  /** No manager has sent this host anything since the statement arrived, so all of it is newer than the share. */
  readonly isNewer: boolean;
  /** The share has the sender as down, so the states of its backends there say nothing. */
  readonly isRevived: boolean;
  /** The revision of the share, or 0 if it is unknown because the share comes from the disk. */
  readonly revision: number;
}

/** One network of the committed share, indexed. */
export class KnownNetwork {
  /** This host has no endpoints there, and knows only the backends of the services that it publishes. */
  readonly #isEntry: boolean;
  /** By first address. */
  readonly #holders = new Map<string, ShareEndpoint>();
  /** The first address of each id, and the host of each MAC. */
  readonly #addressOf = new Map<string, string>();
  readonly #hostOf = new Map<string, string>();
  readonly #states: ReadonlyMap<string, BackendStates>;

  constructor(
    private readonly share: Share,
    private readonly networkId: string,
  ) {
    const endpoints = share.endpoints.filter((each) => each.networkId === networkId);
    this.#isEntry = endpoints.length === 0;
    this.#states = backendStatesIn(share, networkId);
    for (const endpoint of this.#isEntry ? this.#backends() : endpoints) {
      const address = bare(endpoint.addresses[0] ?? '');
      this.#holders.set(address, endpoint);
      this.#addressOf.set(endpoint.id, address);
      this.#hostOf.set(endpoint.mac, endpoint.host);
    }
  }

  correctionsBy({ host, entries, isPartial }: Statement, trust: Trust): Correction[] {
    // Invariant (P4): the sender has missed that this host has endpoints here. What it leaves out has not stopped.
    if (isPartial === true && !this.#isEntry) return [];
    const told = new Map(entries.map((entry) => [entry.address, entry]));
    // Those that the sender has released while this host was away.
    for (const [address, holder] of trust.isNewer ? this.#holders : []) {
      if (holder.host === host && !told.has(address))
        told.set(address, { address, storedIds: [], isAhead: true });
    }
    return [...told.values()].flatMap((entry) => this.#correction(host, entry, trust) ?? []);
  }

  #correction(host: string, entry: Entry, trust: Trust): Correction | undefined {
    const holder = this.#holders.get(entry.address);
    if (holder !== undefined && (holder.host !== host || !isNews(entry, holder, trust)))
      return undefined;
    const stop = { networkId: this.networkId, replaces: holder?.id };
    if (entry.endpoint === undefined) return holder && !holder.isKept ? stop : undefined;
    const endpoint = this.#accepted(host, entry.address, entry.endpoint, holder);
    const backendOf = this.#backendStates(host, entry.backendOf ?? {});
    if (endpoint === undefined) return undefined;
    if (holder === undefined && Object.keys(backendOf).length === 0) return undefined;
    const committed = [holder, this.#states.get(holder?.id ?? '') ?? {}];
    const isSame = canonicalJson([endpoint, backendOf]) === canonicalJson(committed);
    return isSame ? undefined : { ...stop, endpoint, backendOf };
  }

  /** The endpoint with only the addresses that are the sender's. Undefined if it claims the id or the MAC of another. */
  #accepted(host: string, address: string, told: ShareEndpoint, holder: ShareEndpoint | undefined) {
    const { networkId } = this;
    const { id, mac, name, aliases, service, oneOffOf, given, unready, listings, failsCheck } =
      told;
    const held = new Set(holder?.addresses.map(bare));
    const addresses = told.addresses.filter((text) =>
      holder === undefined ? this.#mayBeOfBackend(bare(text)) : held.has(bare(text)),
    );
    const isOfOther =
      (this.#addressOf.get(id) ?? address) !== address || (this.#hostOf.get(mac) ?? host) !== host;
    if (isOfOther || bare(addresses[0] ?? '') !== address) return undefined;
    // The two hosts may know different rules, and the labels of an id never change.
    const known = holder?.id === id ? (holder.selectors ?? []) : [];
    const keys = [...new Set([...known, ...(told.selectors ?? [])])].sort();
    const item = {
      id,
      networkId,
      host,
      mac,
      addresses,
      selectors: keys.length > 0 ? keys : undefined,
    };
    if (this.#isEntry || holder === undefined) return backendItem(item);
    const names = { name, aliases, service, oneOffOf, given };
    return {
      ...item,
      ...names,
      unready,
      listings,
      failsCheck,
      ...allowedAddressesOf(told, holder),
    };
  }

  /** A host that only publishes ports does not know the addresses of stopped backends, but it knows their hosts. */
  #backendStates(host: string, told: BackendStates): BackendStates {
    const isKnown = ([name]: [string, unknown]): boolean =>
      this.#services().some(
        (each) =>
          each.name === name && (!this.#isEntry || each.backendHosts?.includes(host) === true),
      );
    return Object.fromEntries(Object.entries(told).filter(isKnown));
  }

  #mayBeOfBackend(text: string): boolean {
    const parsed = parseAddress(text);
    const network = this.share.networks.find(({ id }) => id === this.networkId);
    if (!this.#isEntry || !parsed.ok || network === undefined) return false;
    const used = this.#services().flatMap(({ addresses, backends }) => [
      ...addresses,
      ...backends.flatMap((each) => each.addresses),
    ]);
    const isInside = network.subnets.some(
      (subnet) => contains(cidr(subnet.cidr), parsed.value) && subnet.gateway !== text,
    );
    return isInside && !used.includes(text);
  }

  #services() {
    return (this.share.services ?? []).filter(({ networkId }) => networkId === this.networkId);
  }

  #backends(): ShareEndpoint[] {
    const { networkId } = this;
    return this.#services()
      .flatMap(({ backends }) => backends)
      .map((backend) => backendItem({ ...backend, id: backend.endpointId, networkId }));
  }
}

/** An id that has stopped never runs again, and a commit that the sender did not know of is newer than its statement. */
function isNews(
  entry: Entry,
  holder: ShareEndpoint,
  { isNewer, isRevived, revision }: Trust,
): boolean {
  const isSameId = entry.endpoint?.id === holder.id;
  if (isSameId && holder.isKept) return false;
  if (isNewer) return true;
  // Invariant (P4): the store has caught up with the sender, but this host has not. It must not fall back to its older share.
  if (revision > 0 && revision < (entry.reportedAt ?? 0)) return true;
  return entry.storedIds.includes(holder.id) && (!isSameId || entry.isAhead || isRevived);
}
