// The share that the host programs: the committed one, with the uses that are newer than the store.
// While a manager answers, the store has a use after a few milliseconds. Without one, a use stays
// newer until a manager is back (P12).

import { append } from '@skein/basics';
import type { Share, ShareEndpoint, ShareNetwork, ShareService } from '@skein/contracts';
import type { ItemChange, Member } from '@skein/dataplane';
import { withoutPrefix } from '@skein/ip';
import { withNewerBackends, withNewerRoutes, type NewerUse } from './newer-uses';
import { withSecondCopies } from './placements';
import type { ShareChanges, ShareIntake } from './share-intake';

export interface UseSource {
  /** Called first, with the changes of the committed share. Null: anything may have changed. */
  follow?(changes: ShareChanges | null): void;
  newerUses(): readonly NewerUse[];
  /** Hosts that the committed share has as down, although they answer. */
  revived?(): readonly string[];
}

export interface HostShare extends Share {
  readonly members?: readonly Member[] | undefined;
}

/** By id: the items that differ from the committed ones. Undefined: the item is left out. */
interface Corrected {
  readonly endpoints: ReadonlyMap<string, ShareEndpoint | undefined>;
  readonly services: ReadonlyMap<string, ShareService>;
  readonly networks: ReadonlyMap<string, ShareNetwork>;
}

/** Identifies an address of a network. An endpoint with several addresses is known by its first. */
export function addressKey(networkId: string, [address = '']: readonly string[]): string {
  return `${networkId} ${withoutPrefix(address)}`;
}

export function keyOf({
  networkId,
  addresses,
}: Pick<ShareEndpoint, 'networkId' | 'addresses'>): string {
  return addressKey(networkId, addresses);
}

/** Whether the store holds a floating address for an attached or kept endpoint of the host (P1). */
export function holdsFloating(
  { endpoints }: Share,
  { host, networkId }: Pick<ShareEndpoint, 'host' | 'networkId'>,
  address: string,
): boolean {
  return endpoints.some(
    (endpoint) =>
      endpoint.host === host &&
      endpoint.networkId === networkId &&
      endpoint.allowedAddresses?.includes(address) === true,
  );
}

export function isFenced({ networks }: Share, networkId: string): boolean {
  return networks.some(({ id, onHostLoss }) => id === networkId && onHostLoss === 'fence');
}

export class CurrentShare {
  #corrected: Corrected = { endpoints: new Map(), services: new Map(), networks: new Map() };
  #newlyKept: readonly ShareEndpoint[] = [];
  #revived: readonly string[] = [];
  #members: readonly Member[] = [];
  /** The networks in which this host has attached or kept endpoints. Of the others it only publishes ports. */
  #joined: ReadonlySet<string> = new Set();
  #share: { readonly of: Share; readonly corrected: Share } | undefined;

  constructor(
    readonly committed: ShareIntake,
    private readonly sources: readonly UseSource[] = [],
  ) {}

  /** Without kept endpoints. */
  get share(): Share {
    const { share } = this.committed;
    if (this.#share?.of !== share) this.#share = { of: share, corrected: this.#correct(share) };
    return this.#share.corrected;
  }

  /** The stopped containers whose names the committed share lacks. */
  get newlyKept(): readonly ShareEndpoint[] {
    return this.#newlyKept;
  }

  /** The hosts with attached or kept endpoints in each network. They change only with a whole share. */
  get members(): readonly Member[] {
    return this.#members;
  }

  hasJoined(networkId: string): boolean {
    return this.#joined.has(networkId);
  }

  get whole(): HostShare {
    return { ...this.share, members: this.#members };
  }

  endpoint(id: string): ShareEndpoint | undefined {
    const { endpoints } = this.#corrected;
    return endpoints.has(id) ? endpoints.get(id) : unlessKept(this.committed.endpoint(id));
  }

  /**
   * Takes in the changes of the committed share, and the newer uses. Returns the changes of this
   * share, or null if more than endpoints, services and rules have changed.
   */
  advance(changes = this.committed.changes()): ShareChanges | null {
    const { committed, sources } = this;
    if (changes === null) this.#findMembers();
    for (const source of sources) source.follow?.(changes);
    const before = this.#corrected;
    const wereRevived = this.#revived;
    this.#revived = sources.flatMap((source) => source.revived?.() ?? []).sort();
    const newerUses = sources.flatMap((source) => source.newerUses());
    this.#newlyKept = newerUses.flatMap(({ kept }) => kept ?? []);
    const after = this.#itemsOf(withSecondCopies(newerUses, committed.share));
    this.#corrected = {
      endpoints: withSameObjects(after.endpoints, before.endpoints),
      services: withSameObjects(after.services, before.services),
      networks: withSameObjects(after.networks, before.networks),
    };
    this.#share = undefined;
    const hasOtherRoutes =
      JSON.stringify([...after.networks]) !== JSON.stringify([...before.networks]);
    if (changes === null || hasOtherRoutes || wereRevived.join() !== this.#revived.join())
      return null;
    const { endpoints, services } = this.#corrected;
    const running = changes.endpoints.map((change) => ({
      before: unlessKept(change.before),
      after: unlessKept(change.after),
    }));
    const endpointOf = (id: string) => unlessKept(committed.endpoint(id));
    return {
      ...changes,
      endpoints: corrected(running, before.endpoints, endpoints, endpointOf),
      services: corrected(changes.services, before.services, services, (id) =>
        committed.service(id),
      ),
    };
  }

  #findMembers(): void {
    const hosts = new Map<string, Set<string>>();
    for (const { networkId, host } of this.committed.share.endpoints)
      hosts.set(networkId, (hosts.get(networkId) ?? new Set<string>()).add(host));
    this.#joined = new Set(hosts.keys());
    this.#members = [...hosts].flatMap(([networkId, ids]) =>
      [...ids].map((host) => ({ networkId, host })),
    );
  }

  #itemsOf(newerUses: readonly NewerUse[]): Corrected {
    const endpoints = new Map<string, ShareEndpoint | undefined>();
    const services = new Map<string, ShareService>();
    const networks = new Map<string, ShareNetwork>();
    const revived = this.#revived;
    if (newerUses.length + revived.length === 0) return { endpoints, services, networks };
    const byNetwork = new Map<string, NewerUse[]>();
    for (const newer of newerUses) {
      const { networkId, replaces, endpoint } = newer;
      append(byNetwork, networkId, newer);
      if (!this.#joined.has(networkId)) continue;
      if (replaces !== undefined) endpoints.set(replaces, undefined);
      if (endpoint !== undefined) endpoints.set(endpoint.id, endpoint);
    }
    const { share } = this.committed;
    const down = new Set(share.hosts.flatMap(({ id, live }) => (live ? [] : id)));
    const drained = share.networks.flatMap(({ drainedHosts = [] }) => drainedHosts);
    for (const service of share.services ?? []) {
      const ofNetwork = byNetwork.get(service.networkId) ?? [];
      const changed = withNewerBackends(service, ofNetwork, { down, revived, drained });
      if (changed !== service) services.set(service.id, changed);
    }
    for (const network of share.networks) {
      const ofNetwork = byNetwork.get(network.id) ?? [];
      const changed = withNewerRoutes(network, ofNetwork, (id) => this.committed.endpoint(id));
      if (changed !== network) networks.set(network.id, changed);
    }
    return { endpoints, services, networks };
  }

  #correct(share: Share): Share {
    const { endpoints, services, networks } = this.#corrected;
    const revived = new Set(this.#revived);
    return {
      ...share,
      hosts: share.hosts.map((host) => (revived.has(host.id) ? { ...host, live: true } : host)),
      networks: share.networks.map((network) => networks.get(network.id) ?? network),
      endpoints: [
        ...share.endpoints.filter(({ id, isKept }) => isKept !== true && !endpoints.has(id)),
        ...[...endpoints.values()].filter((endpoint) => endpoint !== undefined),
      ],
      ...(share.services && {
        services: share.services.map((each) => services.get(each.id) ?? each),
      }),
    };
  }
}

function unlessKept(endpoint: ShareEndpoint | undefined): ShareEndpoint | undefined {
  return endpoint?.isKept === true ? undefined : endpoint;
}

/** An item that has not changed stays the same object, which is how its readers know. */
function withSameObjects<Item>(
  items: ReadonlyMap<string, Item>,
  before: ReadonlyMap<string, Item>,
): Map<string, Item> {
  const same = (item: Item, known: Item | undefined): Item =>
    item === known || JSON.stringify(item) === JSON.stringify(known) ? (known as Item) : item;
  return new Map([...items].map(([id, item]) => [id, same(item, before.get(id))]));
}

/** The changes of the corrected items, from those of the committed ones. Deletions come first. */
function corrected<Item extends { readonly id: string }>(
  changes: readonly ItemChange<Item>[],
  before: ReadonlyMap<string, Item | undefined>,
  after: ReadonlyMap<string, Item | undefined>,
  committed: (id: string) => Item | undefined,
): ItemChange<Item>[] {
  const earlier = new Map<string, Item | undefined>();
  for (const id of after.keys()) earlier.set(id, committed(id));
  for (const change of changes) {
    const item = change.before ?? change.after;
    if (item !== undefined) earlier.set(item.id, change.before);
  }
  for (const [id, item] of before) earlier.set(id, item);
  const all = [...earlier]
    .map(([id, item]) => ({ before: item, after: after.has(id) ? after.get(id) : committed(id) }))
    .filter((change) => change.before !== change.after);
  return [...all.filter((each) => !each.after), ...all.filter((each) => each.after)];
}
