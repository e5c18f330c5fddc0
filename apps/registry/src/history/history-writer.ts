// Writes the history from a watch of the store. Revisions that arrive during a write form the next batch. Each batch is one transaction
// that includes the progress, so a restart continues after the last one.

import {
  endpointAttachedEvent,
  endpointUpdatedEvent,
  type EndpointRecord,
  type HistoryEvent,
  type KeyValue,
  type RevisionEvents,
} from '@skein/contracts';
import { parseAddress, sortableAddress, withoutPrefix } from '@skein/ip';
import { systemTime } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { RevisionWaiters } from '@skein/registry';
import { AddressLedger } from './address-ledger';
import { factsOf, type Fact } from './facts';
import { gapEvent, type HistoryBatch, type Named } from './history-batch';
import type { HistoryStore } from './history-store';
import { runsOf } from './run-rows';

export interface HistoryWriterOptions {
  readonly store: HistoryStore;
  readonly logger: Logger;
  /** Current name of a network, for new holdings. */
  readonly networkName: (networkId: string) => string | undefined;
  readonly endpointName: (endpointId: string) => string | undefined;
}

/** All addresses at one revision. */
export interface AddressesAt {
  readonly revision: number;
  readonly at: number;
  readonly addresses: readonly KeyValue[];
}

const retryMs = 500;
/** Under load, revisions are collected for this long, unless a request waits for one of them. */
const gatherMs = 1_000;
/** Maximum number of revisions in a batch. */
const maxBatchRevisions = 512;
/** Maximum number of batches that are written as one. */
const maxMergedBatches = 64;
/** Without events, the progress is written after this many revisions, before the store compacts them. */
const idleRevisions = 1_000;

export class HistoryWriter {
  #ledger = new AddressLedger();
  #batches: HistoryBatch[] = [];
  readonly #readers = new RevisionWaiters<boolean>(systemTime);
  readonly #networkNames = new Map<string, string>();
  #taken = 0;
  #written = 0;
  /** Last revision in the database. */
  #persisted = 0;
  #writing: Promise<void> | undefined;
  /** Addresses to compare the holdings with when these have reached the same revision. */
  #comparison: AddressesAt | undefined;
  /** The error of the latest write, if it failed. */
  failure: string | undefined;
  /** Whether the holdings in the database have ever been compared with the store's addresses. */
  isComplete = false;
  #stopped = false;
  #isClosing = false;
  /** Starts the next write without waiting for more revisions. */
  #writeNow: () => void = () => undefined;

  constructor(private readonly options: HistoryWriterOptions) {}

  /** Reads where the database ends. Throws if a migration does not match. */
  async open(): Promise<void> {
    const { store } = this.options;
    const read = () => Promise.all([store.openHoldings(), store.progress(), store.isComplete()]);
    // If the file was damaged, it is empty now.
    const [holdings, progress, isComplete] = await read().catch(read);
    this.#ledger = new AddressLedger(holdings);
    this.#taken = this.#written = this.#persisted = progress;
    this.isComplete = isComplete;
  }

  /** First revision to read. */
  get resumeAt(): number {
    return this.#taken + 1;
  }

  get written(): number {
    return this.#written;
  }

  /** Adds missing holdings and ends those that no longer exist. Must be called before newer revisions are passed to `take`. */
  compareWith(comparison: AddressesAt): void {
    this.#comparison = comparison;
    this.#compareUpTo(this.#taken + 1);
  }

  take(revisions: readonly RevisionEvents[]): void {
    const end = this.#comparison?.revision ?? Infinity;
    this.#takeAll(revisions.filter(({ revision }) => revision <= end));
    const newer = revisions.filter(({ revision }) => revision > end);
    if (newer[0] !== undefined) this.#compareUpTo(newer[0].revision);
    this.#takeAll(newer);
  }

  #takeAll(revisions: readonly RevisionEvents[]): void {
    const fresh = revisions.filter(({ revision }) => revision > this.#taken);
    for (let start = 0; start < fresh.length; start += maxBatchRevisions) {
      this.#enqueue(this.#batchOf(fresh.slice(start, start + maxBatchRevisions)));
    }
  }

  /** There were no relevant events up to `revision`. Writes this only every `idleRevisions`. */
  progress(revision: number): void {
    this.#compareUpTo(revision + 1);
    if (revision <= this.#taken || this.#writing !== undefined) return;
    this.#taken = revision;
    if (revision - this.#persisted >= idleRevisions) {
      this.#enqueue({ through: revision, opened: [], closed: [], named: [], events: [] });
      return;
    }
    this.#written = revision;
    this.#readers.resolve(this.#written, true);
  }

  /** The events up to `revision` are lost. `addresses` are all addresses at that revision. */
  gap(revision: number, at: number, addresses: readonly KeyValue[]): void {
    if (revision <= this.#taken) return;
    const event = gapEvent(this.#taken + 1, { revision, at });
    // With a pending comparison, the holdings may have been incomplete before the gap.
    const knownThrough = this.#comparison === undefined ? this.#taken : 0;
    this.#comparison = undefined;
    this.#reconcile({ revision, at, addresses }, [event], knownThrough);
  }

  /** The database is empty again. The caller must then watch the store from `resumeAt`. */
  startOver(): void {
    this.#ledger = new AddressLedger();
    this.#batches = [];
    this.isComplete = false;
    this.#comparison = undefined;
    this.#taken = this.#written = this.#persisted = 0;
  }

  /** Runs a pending comparison when all revisions before `next` have been taken. */
  #compareUpTo(next: number): void {
    const comparison = this.#comparison;
    if (comparison === undefined || comparison.revision >= next) return;
    this.#comparison = undefined;
    this.#reconcile(comparison, [], 0);
  }

  #reconcile(
    { revision, at, addresses }: AddressesAt,
    events: HistoryEvent[],
    knownThrough: number,
  ): void {
    const { endpointName } = this.options;
    const { opened, closed } = this.#ledger.reconcile(addresses, { revision, at }, knownThrough);
    this.#taken = Math.max(this.#taken, revision);
    this.#enqueue({
      through: this.#taken,
      opened: opened.map((row) => ({
        ...row,
        network: this.#nameOf(row.networkId),
        endpointName: row.endpointName ?? endpointName(row.endpointId ?? '') ?? null,
      })),
      closed,
      named: [],
      events,
      isComplete: true,
    });
  }

  /** Waits until `revision` is written, for `timeoutMs` at most. Returns whether it is. */
  async reached(revision: number, timeoutMs: number): Promise<boolean> {
    if (this.#written >= revision) return true;
    this.#writeNow();
    return this.#readers.wait(revision, timeoutMs, () => false);
  }

  /** Writes the remaining batches and stops. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#writeNow();
    await this.#writing;
    this.#stopped = true;
  }

  #batchOf(revisions: readonly RevisionEvents[]): HistoryBatch {
    const facts = revisions.flatMap(factsOf);
    this.#learnNames(facts);
    const { opened, closed } = this.#ledger.follow(revisions);
    this.#taken = revisions.at(-1)?.revision ?? this.#taken;
    // New rows get their names here: an update would read all earlier holdings of the address.
    const named = facts.flatMap(namedBy);
    const names = new Map<string | null, string>(named.map((row) => [row.endpointId, row.name]));
    const begun = new Set(opened.map((row) => row.endpointId));
    return {
      through: this.#taken,
      opened: opened.map((row) => ({
        network: this.#nameOf(row.networkId),
        ...row,
        endpointName: names.get(row.endpointId) ?? row.endpointName,
      })),
      closed,
      named: named.filter(({ endpointId }) => !begun.has(endpointId)),
      runs: revisions
        .flatMap(runsOf)
        .map((row) => ({ ...row, network: this.#nameOf(row.networkId) })),
      events: facts.map(({ revision, position, at, event, subject, body }) => {
        return { revision, position, at, type: `${event.noun}.${event.verb}`, subject, body };
      }),
    };
  }

  /** Remembers the names of networks, since a network may be deleted before its holdings end. */
  #learnNames(facts: readonly Fact[]): void {
    for (const { event, body } of facts) {
      if (event.noun === 'network') {
        this.#networkNames.set(String(body['networkId']), String(body['name']));
      }
    }
  }

  #nameOf(networkId: string): string {
    return this.options.networkName(networkId) ?? this.#networkNames.get(networkId) ?? networkId;
  }

  #enqueue(batch: HistoryBatch): void {
    this.#batches.push(batch);
    this.#writing ??= this.#write().finally(() => (this.#writing = undefined));
  }

  async #write(): Promise<void> {
    while (this.#batches.length > 0 && !this.#stopped) {
      await this.#gather();
      const taken = this.#batches.slice(0, maxMergedBatches);
      try {
        await this.options.store.write(taken);
        this.isComplete ||= taken.some((batch) => batch.isComplete);
        this.failure = undefined;
        this.#batches.splice(0, taken.length);
        this.#persisted = taken.at(-1)?.through ?? this.#persisted;
        this.#written = this.#persisted;
        this.#readers.resolve(this.#written, true);
      } catch (thrown) {
        this.failure = String(thrown);
        this.options.logger.failed('write the history', { error: this.failure }, 'error');
        await new Promise((resolve) => setTimeout(resolve, retryMs));
      }
    }
  }

  async #gather(): Promise<void> {
    const isFull = this.#batches.length >= maxMergedBatches;
    if (isFull || !this.#readers.isEmpty || this.#isClosing) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, gatherMs);
      this.#writeNow = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#writeNow = () => undefined;
  }
}

type Attached = Pick<EndpointRecord, 'networkId' | 'name' | 'addresses'> & { sharedName?: string };

/** Docker names a container only after its attach. */
function namedBy({ event, subject: endpointId, body }: Fact): Named[] {
  if (event !== endpointAttachedEvent && event !== endpointUpdatedEvent) return [];
  const { networkId, name, sharedName, addresses } = body as unknown as Attached;
  return addresses.flatMap((text) => {
    const parsed = parseAddress(withoutPrefix(text));
    if (!parsed.ok) return [];
    return [
      { networkId, sortable: sortableAddress(parsed.value), endpointId, name: sharedName ?? name },
    ];
  });
}
