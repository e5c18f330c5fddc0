// The addresses that the store has given to this host's containers, and what the host uses each for now. The store needs no say in that:
// when a container stops, the host keeps its addresses, and gives them to it again when it starts (P12).
//
// Invariant (P1): the host uses only addresses that its committed share gives to it. There is no second allocator.

import type { EndpointDescription, ShareEndpoint } from '@skein/contracts';
import { addressKey, isFenced, type Correction, type CorrectionSource } from '../current-share';
import type { ShareChanges, ShareIntake } from '../share-intake';
import {
  correctionOf,
  isAhead,
  merged,
  unnamed,
  type Container,
  type OwnEndpoint,
} from './own-endpoint';

export interface OwnRecordsOptions {
  readonly hostId: string;
  readonly committed: ShareIntake;
  /** From the agent's last run. */
  readonly saved: readonly OwnEndpoint[];
  /** Whether the description of a committed endpoint has waited so long for the store that the host uses it itself. */
  readonly isOverdue: (key: string) => boolean;
  /** The record with this key has changed, or the committed endpoint. */
  readonly onChange: (key: string) => void;
  /** The corrections have changed, and must be programmed. */
  readonly onCorrection: () => void;
  /** Null: the record is deleted. */
  readonly save: (key: string, own: OwnEndpoint | null) => void;
}

/** A record, and the committed endpoint with its addresses. */
export interface Stored {
  readonly own: OwnEndpoint;
  readonly stored: ShareEndpoint;
}

/** Released addresses are remembered, so that a container that is created again can ask for them. A record takes about 300 bytes. */
const maxReleased = 1_000;

export const keyOf = ({ networkId, addresses }: Pick<OwnEndpoint, 'networkId' | 'addresses'>) =>
  addressKey(networkId, addresses);

export class OwnRecords implements CorrectionSource {
  readonly #options: OwnRecordsOptions;
  /** By key, the last to change last. */
  readonly #records = new Map<string, OwnEndpoint>();
  /** By key: this host's attached and kept endpoints in the committed share. */
  readonly #stored = new Map<string, ShareEndpoint>();
  /** The keys of the records that the store does not agree with yet. */
  readonly #ahead = new Set<string>();
  /** Those of them that correct the current share. */
  #corrected: ReadonlySet<string> = new Set();
  /** By key: the revision of the share that has brought the last report about the address. */
  readonly #reportedAt = new Map<string, number>();
  #isFollowing = false;

  constructor(options: OwnRecordsOptions) {
    this.#options = options;
    for (const own of options.saved) this.#records.set(keyOf(own), own);
  }

  get records(): OwnEndpoint[] {
    return [...this.#records.values()];
  }

  get aheadKeys(): ReadonlySet<string> {
    return this.#ahead;
  }

  /** Those that a container may get again, the last to stop first. */
  get stopped(): OwnEndpoint[] {
    const all = [...this.#records].filter(
      ([key, { state }]) => state === 'stopped' && this.#stored.has(key),
    );
    return all.map(([, own]) => own).reverse();
  }

  /** The committed endpoints of this host, with their records if they have one. */
  get all(): { readonly own: OwnEndpoint | undefined; readonly stored: ShareEndpoint }[] {
    return [...this.#stored].map(([key, stored]) => ({ own: this.#records.get(key), stored }));
  }

  reportedAt(key: string): number | undefined {
    return this.#reportedAt.get(key);
  }

  at(key: string): Stored | undefined {
    const [own, stored] = [this.#records.get(key), this.#stored.get(key)];
    return own && stored && { own, stored };
  }

  /** The record of the addresses that this id has or had last. Undefined if the committed share does not have them. */
  find(id: string): OwnEndpoint | undefined {
    const { committed, hostId } = this.#options;
    const stored = committed.endpoint(id);
    if (stored?.host === hostId) return this.#records.get(keyOf(stored)) ?? recordOf(stored);
    for (const [key, own] of this.#records) if (own.id === id && this.#stored.has(key)) return own;
    return undefined;
  }

  follow(changes: ShareChanges | null): void {
    const { committed, hostId } = this.#options;
    const isOwn = (each: ShareEndpoint | undefined): each is ShareEndpoint => each?.host === hostId;
    const gone = changes?.endpoints
      .map(({ before }) => before)
      .filter(isOwn)
      .map(keyOf);
    const added = (
      changes?.endpoints.map(({ after }) => after) ?? committed.share.endpoints
    ).filter(isOwn);
    const keys = new Set(gone ?? [...this.#stored.keys(), ...this.#records.keys()]);
    for (const key of keys) this.#stored.delete(key);
    for (const endpoint of added) this.#stored.set(keyOf(endpoint), endpoint);
    this.#isFollowing = true;
    for (const key of new Set([...keys, ...added.map(keyOf)])) {
      if (!this.#stored.has(key)) this.#reportedAt.delete(key);
      else if (this.#ahead.has(key)) this.#reportedAt.set(key, committed.revision);
      this.#reconcile(key);
    }
    this.#isFollowing = false;
  }

  corrections(): Correction[] {
    this.#corrected = new Set([...this.#ahead].filter((key) => this.#corrects(key)));
    return [...this.#corrected].map((key) => {
      const { own, stored } = this.at(key) as Stored;
      return correctionOf(own, stored, this.#options.committed);
    });
  }

  /** The registry also gives names to their holders, and addresses to new services. So its version of a description is preferred. */
  #corrects(key: string): boolean {
    const { own, stored } = this.at(key) ?? {};
    if (!this.#ahead.has(key)) return false;
    return own?.state !== 'running' || own.id !== stored?.id || this.#options.isOverdue(key);
  }

  /** Gives the addresses of a stopped container to one that starts. */
  resume(
    former: OwnEndpoint,
    start: Pick<OwnEndpoint, 'id' | 'isGuessed' | 'description'> & {
      readonly mac?: string | undefined;
    },
  ): OwnEndpoint {
    const own = { ...former, ...start, mac: start.mac ?? former.mac, state: 'running' } as const;
    this.#put(own);
    return own;
  }

  /** Notes which container runs with these addresses. After a wrong guess, the two containers have exchanged theirs. */
  name(own: OwnEndpoint, container: Container): void {
    const { container: before, isGuessed, networkId } = own;
    const isSame = before?.name === container.name;
    const next = { ...(isSame && before), ...container };
    if (isGuessed !== true && JSON.stringify(next) === JSON.stringify(before)) return;
    const isUncertain = (other: OwnEndpoint): boolean =>
      other.state === 'stopped' || (other.state === 'running' && other.isGuessed === true);
    const other = this.records.find(
      (each) =>
        each.networkId === networkId &&
        each.container?.name === container.name &&
        isUncertain(each),
    );
    if (isGuessed === true && !isSame && other) this.#put({ ...other, container: before });
    this.#put({ ...own, container: next, isGuessed: undefined });
  }

  describe(own: OwnEndpoint, description: EndpointDescription): void {
    const { checks = own.checks } = description;
    this.#put({ ...own, checks, description: merged(own.description, description) });
  }

  /** The committed share shows this description, or the registry has refused it. A later one stays. */
  forgetDescription(key: string, description: EndpointDescription | undefined): void {
    const own = this.#records.get(key);
    if (own !== undefined && description !== undefined && own.description === description)
      this.#put({ ...own, description: undefined });
  }

  /** To be called before the id is sent to the registry. */
  noteSent(own: OwnEndpoint): void {
    if (!own.storedIds.includes(own.id))
      this.#put({ ...own, storedIds: [...own.storedIds, own.id] });
  }

  /** Only a container that is known by its name can return. In a fenced network none does, since its host needs a lease anyway. */
  stop(own: OwnEndpoint): void {
    const mayReturn = own.container !== undefined && !this.#isFenced(own);
    this.#put(ended(own, mayReturn ? 'stopped' : 'released'));
  }

  release(own: OwnEndpoint): void {
    this.#put(ended(own, 'released'));
  }

  /** To be called when the host starts from a share of an earlier boot, whose containers have all ended. */
  endAll(endpoints: readonly ShareEndpoint[]): void {
    for (const stored of endpoints.filter(({ host }) => host === this.#options.hostId)) {
      const key = keyOf(stored);
      if (!this.#records.get(key)?.storedIds.includes(stored.id))
        this.#records.set(key, ended(recordOf(stored), 'released'));
    }
  }

  /** For a restored store, which must also know the addresses of stopped containers: this host may use them at any time (P1). */
  reportStopped(): ShareEndpoint[] {
    for (const key of [...this.#ahead]) {
      const { own } = this.at(key) as Stored;
      if (own.state === 'running') this.noteSent(own);
    }
    return this.stopped.map((own) => {
      const { id, networkId, host, mac } = this.#stored.get(keyOf(own)) as ShareEndpoint;
      const { addresses, engine } = own;
      const names = { name: unnamed(id), aliases: [], unready: 'stopped' as const };
      return { id, networkId, host, mac, addresses, ...names, ...(engine && { engine }) };
    });
  }

  /** Invariant (P2): if the store has taken the addresses away, or given them to an endpoint that this host does not know, that counts. */
  #reconcile(key: string): void {
    const [own, stored] = [this.#records.get(key), this.#stored.get(key)];
    if (stored === undefined) {
      if (own?.storedIds.length) this.#put({ ...ended(own, 'released'), storedIds: [] });
    } else if (own?.storedIds.includes(stored.id) !== true) {
      if (stored.isKept) this.#put(ended(recordOf(stored), 'released'));
      else if (own !== undefined) this.#delete(key);
    } else if (own.state === 'stopped' && this.#isFenced(own)) this.release(own);
    else if (own.state === 'running' && own.id === stored.id && stored.isKept) this.stop(own);
    // Other hosts may still have the id before the last.
    else if (own.id === stored.id && own.storedIds.length > 2)
      this.#put({ ...own, storedIds: own.storedIds.slice(-2) });
    else this.#changed(key);
  }

  #isFenced({ networkId }: OwnEndpoint): boolean {
    return isFenced(this.#options.committed.share, networkId);
  }

  #put(own: OwnEndpoint): void {
    const key = keyOf(own);
    this.#records.delete(key);
    this.#records.set(key, own);
    this.#options.save(key, own);
    this.#changed(key);
    if (this.#records.size <= maxReleased + this.#stored.size) return;
    const oldest = [...this.#records.keys()].find((each) => !this.#stored.has(each));
    if (oldest !== undefined) this.#delete(oldest);
  }

  #delete(key: string): void {
    this.#records.delete(key);
    this.#options.save(key, null);
    this.#changed(key);
  }

  #changed(key: string): void {
    const found = this.at(key);
    if (found !== undefined && isAhead(found.own, found.stored)) this.#ahead.add(key);
    else this.#ahead.delete(key);
    this.#options.onChange(key);
    // After `follow`, the corrections are read anyway.
    if (!this.#isFollowing && (this.#corrected.has(key) || this.#corrects(key)))
      this.#options.onCorrection();
  }
}

function recordOf({ id, networkId, addresses, mac, engine, isKept }: ShareEndpoint): OwnEndpoint {
  const state = isKept ? 'released' : 'running';
  return { id, networkId, addresses, mac, engine, state, storedIds: [id] };
}

export function ended(own: OwnEndpoint, state: 'stopped' | 'released'): OwnEndpoint {
  return { ...own, state, description: undefined, checks: undefined, isGuessed: undefined };
}
