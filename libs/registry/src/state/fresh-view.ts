// This replica's view of the committed state: finds records by id or name, and waits for revisions. It may be behind the store, but
// contains only committed records (P2). The `find…` methods first catch up with the store before they report that a record does not exist.

import {
  detachmentRecordSchema,
  hostIdentityRecordSchema,
  keys,
  networkNameIn,
  SkeinError,
  storedEndpointSchema,
  storedKinds,
  type DetachmentRecord,
  type KeyValue,
  type RevisionEvents,
} from '@skein/contracts';
import type { Deadline, Logger } from '@skein/messaging';
import { allNamesOf, CommittedState, containerNameOf, type Touched } from '@skein/share';
import type { Store } from '@skein/store-client';
import type { Time } from '@skein/basics';
import {
  changeOf,
  deletionsOf,
  type EndpointEntry,
  type EntryChange,
  type EntryState,
  type HostEntry,
  type NetworkEntry,
} from './entries';
import { NameIndex } from './name-index';
import { RevisionWaiters } from './revision-waiters';

export interface ViewChange {
  /** The view's revision after the change. */
  readonly revision: number;
  /** First revision of the changes. */
  readonly since: number;
  readonly touched: ReadonlyMap<string, Touched>;
  readonly hosts: readonly string[];
}

/** With the revision of the record. */
export type DetachmentEntry = DetachmentRecord & { readonly revision: number };

/** How long to wait until the view has the store's state. */
const catchUpMs = 2_000;
/** Deleted records leave no revision to wait for. The view gets this long to reach the store's revision. */
const deletionMs = 100;
/** Maximum number of endpoints that are read from the store while the view is behind. As many fit into an answer with large labels. */
const maxUnseen = 500;
const unseenWithinMs = 1_000;

/** The keys that the view holds. It needs all of them at its start, and not only their changes. */
export const viewedPrefixes: readonly string[] = [
  ...Object.values(storedKinds).map(({ prefix }) => prefix),
  keys.hostIdentities,
  keys.restored,
];

export class FreshView {
  /** Ids without an endpoint that may still hold addresses: detached, reserved or refused. */
  readonly detachments = new Map<string, DetachmentEntry>();
  /** By host id: when and with which token it has joined. */
  readonly identities = new Map<
    string,
    { joinedAt: number; joinToken: string; revision: number }
  >();
  /** The error of each key whose value is invalid. */
  readonly malformed = new Map<string, string>();
  readonly state: EntryState = new CommittedState();
  readonly #names = new NameIndex();
  readonly #listeners = new Set<(change: ViewChange) => void>();
  readonly #waiting: RevisionWaiters<boolean>;
  #revision = 0;
  #networkChanges = 0;
  #isRestored = false;

  constructor(private readonly options: { store: Store; time: Time; logger: Logger }) {
    this.#waiting = new RevisionWaiters(options.time);
  }

  get revision(): number {
    return this.#revision;
  }

  /** Increases when the record of any network is created, changed or deleted. */
  get networkChanges(): number {
    return this.#networkChanges;
  }

  /** True from a restore until the store has the endpoints of all hosts. */
  get isRestored(): boolean {
    return this.#isRestored;
  }

  /** Finds a network by id, or by name in any letter case. The same applies to hosts and endpoints. */
  network(reference: string): NetworkEntry | undefined {
    const id = this.#names.network(networkNameIn(reference));
    return this.state.network(reference) ?? (id === undefined ? undefined : this.state.network(id));
  }

  host(reference: string): HostEntry | undefined {
    const id = this.#names.host(reference.toLowerCase());
    return this.state.host(reference) ?? (id === undefined ? undefined : this.state.host(id));
  }

  /** Finds an endpoint by id, name or alias. */
  endpoint(networkId: string, reference: string): EndpointEntry | undefined {
    const endpoints = this.state.endpointsOf(networkId);
    const name = reference.toLowerCase();
    if (name.includes('@')) return this.#endpointOnHost(networkId, name);
    return endpoints.get(reference) ?? this.endpointNamed(networkId, name);
  }

  /** `NAME@HOST`, for containers that have the same name on several hosts. */
  #endpointOnHost(networkId: string, reference: string): EndpointEntry | undefined {
    const [name = '', host = ''] = reference.split('@');
    const hostId = this.host(host)?.id;
    return [this.endpointNamed(networkId, name), ...this.endpointsWithSharedNames()].find(
      (each) =>
        each?.networkId === networkId &&
        each.host === hostId &&
        (each.shared?.name ?? each.name) === name,
    );
  }

  /** The endpoint with this name or alias on the network. */
  endpointNamed(networkId: string, name: string): EndpointEntry | undefined {
    return this.state.holderOf(networkId, name);
  }

  endpointsWithSharedNames(): EndpointEntry[] {
    return [...this.#names.sharing].flatMap((id) => this.state.endpoint(id) ?? []);
  }

  get hasPublishLabels(): boolean {
    return this.#names.publishing.size > 0;
  }

  endpointsWithPublishLabel(): EndpointEntry[] {
    return [...this.#names.publishing].flatMap((id) => this.state.endpoint(id) ?? []);
  }

  endpointsWithAddressLabels(): ReadonlySet<string> {
    return this.#names.withAddressLabels;
  }

  /** The listener is called after each change, before calls that wait for its revision continue. */
  onChange(listener: (change: ViewChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves with true when the view has this revision, or with false after `timeoutMs`. */
  reached(revision: number, timeoutMs: number): Promise<boolean> {
    if (this.#revision >= revision) return Promise.resolve(true);
    return this.#waiting.wait(revision, timeoutMs, () => false);
  }

  /** Waits until the view has all records with this prefix that the store has now. Throws `unavailable` after a timeout. */
  async refresh(prefix: string, deadline: Deadline): Promise<void> {
    const timeoutMs = Math.max(1, Math.min(catchUpMs, deadline.remainingMs()));
    // Only the latest record, because the keys of a large network would exceed an answer.
    const sort = { by: 'modRevision', order: 'descending' } as const;
    const { kvs, revision } = await this.options.store.range(
      { key: prefix, prefix: true, keysOnly: true, sort, limit: 1 },
      { timeoutMs },
    );
    await this.demandReached(kvs[0]?.modRevision ?? 0, deadline);
    await this.reached(revision, Math.min(deletionMs, timeoutMs));
  }

  /** Throws `unavailable` if the view does not reach the revision in time. */
  async demandReached(revision: number, deadline: Deadline): Promise<void> {
    if (await this.reached(revision, Math.min(catchUpMs, deadline.remainingMs()))) return;
    const message = `The registry has not received revision ${revision} yet`;
    throw new SkeinError('unavailable', message, { facts: { revision, seen: this.revision } });
  }

  /** Hosts of endpoints that were attached after this view's revision. Empty if the store does not answer in time. */
  async unseenHosts(networkId: string): Promise<string[]> {
    const prefix = { key: keys.endpoints(networkId), prefix: true } as const;
    const attached = { ...prefix, minModRevision: this.#revision + 1, limit: maxUnseen };
    const { kvs } = await this.options.store
      .range(attached, { timeoutMs: unseenWithinMs })
      .catch(() => ({ kvs: [] }));
    return kvs.map(({ value }) => storedEndpointSchema.parse(JSON.parse(value)).host);
  }

  async findNetwork(reference: string, deadline: Deadline): Promise<NetworkEntry> {
    const known = this.network(reference);
    if (known !== undefined) return known;
    if (isReference(reference)) {
      await this.refresh(keys.networkName(networkNameIn(reference)), deadline);
      await this.refresh(keys.network(reference), deadline);
    }
    const found = this.network(reference);
    if (found !== undefined) return found;
    const message = `Network '${reference}' not found`;
    const facts = { network: reference };
    throw new SkeinError('network_not_found', message, { field: 'network', facts });
  }

  async findHost(reference: string, deadline: Deadline): Promise<HostEntry> {
    if (this.host(reference) === undefined) await this.refresh(keys.hosts, deadline);
    const found = this.host(reference);
    if (found !== undefined) return found;
    const message = `Host '${reference}' not found`;
    throw new SkeinError('host_not_found', message, { field: 'host', facts: { host: reference } });
  }

  async findEndpoint(
    networkId: string,
    reference: string,
    deadline: Deadline,
  ): Promise<EndpointEntry> {
    if (this.endpoint(networkId, reference) === undefined && isReference(reference)) {
      await this.refresh(keys.endpointName(networkId, reference.toLowerCase()), deadline);
      await this.refresh(keys.endpoint(networkId, reference), deadline);
    }
    const found = this.endpoint(networkId, reference);
    if (found !== undefined) return found;
    const message = `Endpoint '${reference}' not found${this.stoppedNote(networkId, reference)}`;
    const facts = { network: networkId, endpoint: reference };
    throw new SkeinError('endpoint_not_found', message, { field: 'endpoint', facts });
  }

  /** Returns the end of a sentence if a stopped container has this name, and otherwise ''. */
  stoppedNote(networkId: string, name: string): string {
    const stopped = [...this.state.keptOf(networkId).values()].find(
      (kept) =>
        kept.container && [containerNameOf(kept), ...allNamesOf(kept)].includes(name.toLowerCase()),
    );
    if (stopped === undefined) return '';
    const host = this.state.host(stopped.host)?.name ?? stopped.host;
    return `. The container ${containerNameOf(stopped)} on ${host} is stopped`;
  }

  /** Replaces everything with the state at `revision`. */
  reset(revision: number, kvs: readonly KeyValue[]): void {
    this.detachments.clear();
    this.identities.clear();
    this.malformed.clear();
    this.#isRestored = false;
    const present = kvs.flatMap((kv) => this.#parse(kv, 'put') ?? []);
    const keep = new Set(present.map((change) => `${change.kind}/${change.id}`));
    const gone = deletionsOf(this.state).filter(
      (change) => !keep.has(`${change.kind}/${change.id}`),
    );
    this.#apply([...gone, ...present], this.#revision + 1, revision);
  }

  advance(revisions: readonly RevisionEvents[]): void {
    const fresh = revisions.filter(({ revision }) => revision > this.#revision);
    const [first] = fresh;
    const last = fresh.at(-1);
    if (first === undefined || last === undefined) return;
    const changes = fresh
      .flatMap(({ events }) => events)
      .flatMap(({ kv, type }) => this.#parse(kv, type) ?? []);
    this.#apply(changes, first.revision, last.revision);
  }

  /** There were no relevant changes up to `revision`. */
  progress(revision: number): void {
    if (revision > this.#revision) this.#apply([], revision, revision);
  }

  #apply(changes: readonly EntryChange[], since: number, revision: number): void {
    this.#names.apply(changes, this.state);
    this.#revision = revision;
    if (changes.some(({ kind }) => kind === 'network')) this.#networkChanges += 1;
    // A replica that is starting or standing by has no feeds.
    if (this.#listeners.size === 0) this.state.load(changes);
    else {
      const touched = this.state.apply(changes);
      const hosts = changes.flatMap((change) => (change.kind === 'host' ? [change.id] : []));
      for (const listener of this.#listeners) listener({ revision, since, touched, hosts });
    }
    this.#waiting.resolve(revision, true);
  }

  #parse(kv: KeyValue, type: 'put' | 'delete'): EntryChange | null {
    if (kv.key === keys.restored) this.#isRestored = type === 'put';
    this.malformed.delete(kv.key);
    try {
      if (kv.key.startsWith(keys.allDetachments)) this.#noteDetachment(kv, type);
      if (kv.key.startsWith(keys.hostIdentities)) this.#noteIdentity(kv, type);
      return changeOf(kv, type);
    } catch (thrown) {
      const error = String(thrown);
      this.options.logger.error({ key: kv.key, error }, 'ignored a malformed record');
      this.malformed.set(kv.key, error);
      return null;
    }
  }

  #noteIdentity({ key, value, modRevision: revision }: KeyValue, type: 'put' | 'delete'): void {
    const hostId = key.slice(keys.hostIdentities.length);
    if (type === 'delete') return void this.identities.delete(hostId);
    const { joined, joinToken } = hostIdentityRecordSchema.parse(JSON.parse(value));
    this.identities.set(hostId, { joinedAt: joined.at, joinToken, revision });
  }

  #noteDetachment({ key, value, modRevision }: KeyValue, type: 'put' | 'delete'): void {
    const endpointId = key.slice(key.lastIndexOf('/') + 1);
    if (type === 'delete') this.detachments.delete(endpointId);
    else {
      const record = detachmentRecordSchema.parse(JSON.parse(value));
      this.detachments.set(endpointId, { ...record, revision: modRevision });
    }
  }
}

/** Valid as a part of a key. */
function isReference(text: string): boolean {
  return /^[A-Za-z0-9_.-]+$/.test(text);
}
