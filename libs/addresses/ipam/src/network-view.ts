// The state of a network in the memory of its active actor, with revisions. Addresses and MACs are here, endpoints in their index. The copy
// may be outdated, so commits compare it with the store. A journal records changes: a refused
// command is rolled back, and a batch knows which keys to compare and write.

import type { AddressRecord, Cause, MacRecord } from '@skein/contracts';
import { addressFromSortable, sortableAddress, type Address, type Family } from '@skein/ip';
import { type BeliefEntry } from './belief';
import { EndpointIndex, type WrittenChange } from './endpoint-index';
import { type KeyValue, type NetworkRecord, type ServiceRecord, type Versioned } from './records';
import { SubnetPool } from './subnet-pool';

/** All data of a network, read at one revision. */
export interface NetworkContent {
  readonly network: NetworkRecord;
  /** Revision of the network's record. */
  readonly networkRevision: number;
  readonly addresses: readonly KeyValue[];
  readonly macs: readonly KeyValue[];
  readonly endpoints: readonly KeyValue[];
  readonly services: readonly KeyValue[];
  readonly detachments: readonly KeyValue[];
}

export type Change =
  | WrittenChange
  | {
      readonly kind: 'address';
      readonly id: string;
      readonly before: Entry | undefined;
      /** When the rest of the previous address ends, if it was resting. */
      readonly restedAt: number;
    }
  | { readonly kind: 'mac'; readonly id: string; readonly before: MacEntry | undefined };

export type Entry = Versioned<AddressRecord>;
type MacEntry = Versioned<MacRecord>;

export class NetworkView {
  readonly network: NetworkRecord;
  readonly networkRevision: number;
  readonly pools: readonly SubnetPool[];
  /** Families of the subnets, IPv4 first. By default, an endpoint gets an address of each. */
  readonly families: readonly Family[];
  private readonly entries = new Map<string, { record: AddressRecord; modRevision: number }>();
  private readonly macs = new Map<string, { record: MacRecord; modRevision: number }>();
  /** Addresses of each endpoint in sortable form, lowest first. */
  private readonly heldBy = new Map<string, readonly string[]>();
  private readonly heldForService = new Map<string, readonly string[]>();
  private readonly floatingBy = new Map<string, readonly string[]>();
  private readonly macOf = new Map<string, string>();
  /** Resting addresses, longest rested first, with the monotonic time at which the rest ends. */
  private readonly restedAt = new Map<string, number>();
  private journal: Change[] = [];
  readonly endpoints = new EndpointIndex((change) => this.journal.push(change));

  /**
   * `restedAt` is the time on the driver's monotonic clock when the addresses that rest in `content` are free. The wall clock is not used,
   * so that a clock jump does not end the rest early.
   */
  constructor(content: NetworkContent, restedAt = 0) {
    const { network, networkRevision, addresses, macs } = content;
    this.network = network;
    this.networkRevision = networkRevision;
    this.pools = network.subnets.map((subnet) => new SubnetPool(subnet));
    this.families = ([4, 6] as const).filter((family) =>
      this.pools.some((pool) => pool.cidr.family === family),
    );
    // In the order of their writes, so that the search continues after the last allocated address, and resting addresses are in order.
    for (const kv of [...addresses].sort((a, b) => a.modRevision - b.modRevision)) {
      this.place(nameIn(kv.key), entryOf(kv), restedAt);
    }
    for (const kv of macs) this.placeMac(nameIn(kv.key), entryOf(kv));
    for (const kind of ['endpoint', 'service', 'detachment'] as const) {
      for (const kv of content[`${kind}s`]) this.endpoints.refresh(kind, nameIn(kv.key), kv);
    }
  }

  entry(sortable: string): Entry | undefined {
    return this.entries.get(sortable);
  }

  /** True if the address is held, reserved or resting. */
  isRecorded(address: Address): boolean {
    return this.entries.has(sortableAddress(address));
  }

  mac(mac: string): MacEntry | undefined {
    return this.macs.get(mac);
  }

  /** The requested MAC of an endpoint, if it has one. */
  macKeptFor(endpointId: string): string | undefined {
    return this.macOf.get(endpointId);
  }

  /** Addresses of an endpoint in sortable form: IPv4 first, lowest first. */
  heldByEndpoint(endpointId: string): readonly string[] {
    return this.heldBy.get(endpointId) ?? nothing;
  }

  heldByService(name: string): readonly string[] {
    return this.heldForService.get(name) ?? nothing;
  }

  /** The services that have a record, a member or an address. */
  serviceNames(): Set<string> {
    return new Set([...this.endpoints.serviceNames(), ...this.heldForService.keys()]);
  }

  /** The floating addresses that an endpoint can send from, in sortable form. */
  floatingOf(endpointId: string): readonly string[] {
    return this.floatingBy.get(endpointId) ?? nothing;
  }

  /** Endpoints that hold addresses, but are neither attached nor detached. Older releases left them. */
  *unattached(): IterableIterator<string> {
    for (const id of this.heldBy.keys()) {
      if (!this.endpoints.has(id) && this.endpoints.detachment(id) === undefined) yield id;
    }
  }

  poolOf(address: Address): SubnetPool | undefined {
    return this.pools.find((pool) => pool.contains(address));
  }

  /** Resting addresses with the monotonic time at which the rest ends. */
  resting(): IterableIterator<[string, number]> {
    return this.restedAt.entries();
  }

  *records(): IterableIterator<AddressRecord> {
    for (const { record } of this.entries.values()) yield record;
  }

  /** Each address with the revision of its record in this view. */
  *beliefs(): IterableIterator<BeliefEntry> {
    for (const [sortable, { modRevision }] of this.entries) yield [sortable, modRevision];
  }

  /** Number of records in memory. */
  get size(): number {
    return this.entries.size + this.macs.size + this.endpoints.size;
  }

  /** Position in the journal, for `rollBack`. */
  get mark(): number {
    return this.journal.length;
  }

  changes(since = 0): readonly Change[] {
    return since === 0 ? this.journal : this.journal.slice(since);
  }

  write(
    sortable: string,
    record: AddressRecord | null,
    { restedAt = 0, address }: WriteOptions = {},
  ): void {
    const before = this.entries.get(sortable);
    const wasRestedAt = this.restedAt.get(sortable) ?? 0;
    this.journal.push({ kind: 'address', id: sortable, before, restedAt: wasRestedAt });
    const modRevision = before?.modRevision ?? 0;
    const entry = record === null ? undefined : { record, modRevision };
    this.place(sortable, entry, restedAt, address);
  }

  /**
   * To be called before the last record that names a recent detach is replaced. Invariant (P7): a repetition of that command is still
   * recognized. The registry deletes a detachment without a host after a minute.
   */
  keepDetach(
    {
      endpointId,
      command,
    }: { readonly endpointId?: string | undefined; readonly command?: string | undefined },
    cause: Cause,
  ): void {
    if (endpointId === undefined || command === undefined) return;
    if (this.endpoints.detachment(endpointId) !== undefined) return;
    const networkId = this.network.id;
    const record = { endpointId, networkId, state: 'detached' } as const;
    this.endpoints.writeDetachment(endpointId, { ...record, cause: { ...cause, command } });
  }

  /** Replaces what has been written for the service since `mark`, so that its key has one write. */
  rewriteService(record: ServiceRecord, mark: number): void {
    const at = this.journal.findLastIndex(
      ({ kind, id }) => kind === 'service' && id === record.name,
    );
    const [earlier] = at >= mark ? this.journal.splice(at, 1) : [];
    if (earlier?.kind === 'service') this.endpoints.undo(earlier);
    this.endpoints.writeService(record.name, record);
  }

  writeMac(mac: string, record: MacRecord | null): void {
    const before = this.macs.get(mac);
    this.journal.push({ kind: 'mac', id: mac, before });
    const modRevision = before?.modRevision ?? 0;
    this.placeMac(mac, record === null ? undefined : { record, modRevision });
  }

  rollBack(mark: number): void {
    for (const change of this.journal.splice(mark).reverse()) {
      if (change.kind === 'mac') this.placeMac(change.id, change.before);
      else if (change.kind === 'address') this.place(change.id, change.before, change.restedAt);
      else this.endpoints.undo(change);
    }
  }

  /** The journal was committed at this revision. Newly released addresses rest until `restedAt`, since the rest begins with the commit. */
  settle(revision: number, restedAt: number): void {
    for (const { kind, id } of this.journal) {
      if (kind === 'mac') settleIn(this.macs, id, revision);
      if (kind !== 'address') continue;
      settleIn(this.entries, id, revision);
      if (this.restedAt.has(id)) this.restedAt.set(id, restedAt);
    }
    this.endpoints.settle(this.journal, revision);
    this.journal = [];
  }

  /** Replaces an address with the value read from the store, after another process changed it. The journal must be empty. */
  refreshAddress(sortable: string, kv: KeyValue | undefined, restedAt: number): void {
    if (this.entries.get(sortable)?.modRevision === kv?.modRevision) return;
    this.place(sortable, kv === undefined ? undefined : entryOf(kv), restedAt);
  }

  refreshMac(mac: string, kv: KeyValue | undefined): void {
    if (this.macs.get(mac)?.modRevision === kv?.modRevision) return;
    this.placeMac(mac, kv === undefined ? undefined : entryOf(kv));
  }

  private place(
    sortable: string,
    entry: Entry | undefined,
    restedAt: number,
    address = addressFromSortable(sortable),
  ): void {
    const before = this.entries.get(sortable);
    if (before !== undefined) this.forget(sortable, before.record);
    if (entry === undefined) this.entries.delete(sortable);
    else this.entries.set(sortable, entry);

    const pool = this.poolOf(address);
    if (before === undefined && entry !== undefined) pool?.count(address, 1);
    if (before !== undefined && entry === undefined) pool?.count(address, -1);
    if (entry === undefined) return;
    const { state, endpointId, service, previous, cause } = entry.record;
    if (previous !== undefined) this.endpoints.setResting(previous.endpointId, previous);
    for (const id of entry.record.floating ?? nothing) addHeld(this.floatingBy, id, sortable);
    if (state === 'resting') {
      this.restedAt.set(sortable, restedAt);
      if (endpointId !== undefined) this.endpoints.setResting(endpointId, cause);
    } else if (endpointId !== undefined) {
      addHeld(this.heldBy, endpointId, sortable);
      pool?.advancePast(address);
    } else if (service !== undefined) addHeld(this.heldForService, service, sortable);
  }

  private forget(sortable: string, record: AddressRecord): void {
    const { endpointId, service, previous, state, floating = nothing } = record;
    for (const id of floating) removeHeld(this.floatingBy, id, sortable);
    this.restedAt.delete(sortable);
    if (previous !== undefined) this.endpoints.setResting(previous.endpointId, null);
    if (state === 'resting' && endpointId !== undefined)
      this.endpoints.setResting(endpointId, null);
    if (endpointId !== undefined) removeHeld(this.heldBy, endpointId, sortable);
    if (service !== undefined) removeHeld(this.heldForService, service, sortable);
  }

  private placeMac(mac: string, entry: MacEntry | undefined): void {
    const before = this.macs.get(mac);
    if (before !== undefined) this.macOf.delete(before.record.endpointId);
    if (entry === undefined) this.macs.delete(mac);
    else {
      this.macs.set(mac, entry);
      this.macOf.set(entry.record.endpointId, mac);
    }
  }
}

const nothing: readonly string[] = [];

function addHeld(by: Map<string, readonly string[]>, holder: string, sortable: string): void {
  const held = by.get(holder);
  by.set(holder, held === undefined ? [sortable] : [...held, sortable].sort());
}

function removeHeld(by: Map<string, readonly string[]>, holder: string, sortable: string): void {
  const left = by.get(holder)?.filter((one) => one !== sortable) ?? nothing;
  if (left.length === 0) by.delete(holder);
  else by.set(holder, left);
}

interface WriteOptions {
  /** End of the rest, as in the constructor. */
  readonly restedAt?: number;
  /** The parsed form of `sortable`, if the caller has it. */
  readonly address?: Address;
}

function nameIn(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1);
}

function entryOf<Record>(kv: KeyValue): Versioned<Record> {
  return { record: JSON.parse(kv.value) as Record, modRevision: kv.modRevision };
}

function settleIn<Record>(
  entries: Map<string, { record: Record; modRevision: number }>,
  id: string,
  revision: number,
): void {
  const entry = entries.get(id);
  // Can be changed in place: the journal keeps only earlier entries.
  if (entry !== undefined) entry.modRevision = revision;
}
