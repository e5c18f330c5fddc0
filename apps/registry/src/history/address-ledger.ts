// Derives from the store's events when an endpoint begins and ceases to hold an address. Keeps the current holdings in memory. Does no I/O.

import {
  keys,
  parseStateKey,
  type AddressRecord,
  type Holding,
  type RevisionEvents,
  type StoreEvent,
} from '@skein/contracts';

type HeldRecord = Pick<
  AddressRecord,
  'address' | 'state' | 'kind' | 'endpointId' | 'reservedAs' | 'host' | 'cause' | 'isKept'
>;

export interface HoldingKey {
  readonly networkId: string;
  readonly sortable: string;
  readonly sinceRevision: number;
}

export interface OpenHolding extends HoldingKey {
  readonly kind: string;
  readonly holder: string;
}

export type Opened = HoldingKey & Omit<Holding, 'network' | 'until' | 'untilRevision'>;

export interface Closed extends HoldingKey {
  readonly until: number;
  readonly untilRevision: number;
}

export interface LedgerEntries {
  readonly opened: Opened[];
  readonly closed: Closed[];
}

export interface Moment {
  readonly revision: number;
  readonly at: number;
}

export class AddressLedger {
  readonly #open = new Map<string, OpenHolding>();

  constructor(open: Iterable<OpenHolding> = []) {
    for (const holding of open) this.#open.set(keyOf(holding), holding);
  }

  /** Returns the holdings that begin and end in these revisions, in order. A holding may do both. */
  follow(revisions: readonly RevisionEvents[]): LedgerEntries {
    const entries: LedgerEntries = { opened: [], closed: [] };
    for (const { revision, at, events } of revisions) {
      for (const event of events) this.#take(event, { revision, at }, entries);
    }
    return entries;
  }

  /**
   * Compares the holdings with `records`, which are all addresses at `moment`: adds missing holdings and ends those without a record. The
   * holdings are right up to `knownThrough`, so an older record that differs from them has come back with a restore, at `moment`.
   */
  reconcile(
    records: readonly StoreEvent['kv'][],
    moment: Moment,
    knownThrough: number,
  ): LedgerEntries {
    const entries: LedgerEntries = { opened: [], closed: [] };
    const present = new Set(records.map((kv) => kv.key));
    for (const holding of [...this.#open.values()]) {
      const key = keys.address(holding.networkId, holding.sortable);
      if (!present.has(key)) this.#close(keyOf(holding), moment, entries);
    }
    for (const kv of records) {
      const at = recordOf(kv.value)?.cause.at ?? moment.at;
      const since = kv.modRevision > knownThrough ? { revision: kv.modRevision, at } : moment;
      this.#take({ type: 'put', kv }, since, entries);
    }
    return entries;
  }

  #take(event: StoreEvent, moment: Moment, entries: LedgerEntries): void {
    const key = parseStateKey(event.kv.key);
    if (key.kind !== 'address') return;
    const place = keyOf(key);
    const record = event.type === 'delete' ? undefined : recordOf(event.kv.value);
    if (record === undefined || record.state !== 'held' || record.isKept) {
      this.#close(place, moment, entries);
      return;
    }
    const holder = record.endpointId ?? record.reservedAs ?? '';
    const known = this.#open.get(place);
    if (known?.holder === holder && known.kind === record.kind) return;
    this.#close(place, moment, entries);
    const { networkId, sortable } = key;
    const sinceRevision = moment.revision;
    this.#open.set(place, { networkId, sortable, sinceRevision, kind: record.kind, holder });
    entries.opened.push({
      networkId,
      sortable,
      sinceRevision,
      address: record.address,
      kind: record.kind,
      endpointId: record.endpointId ?? null,
      endpointName: record.reservedAs ?? null,
      host: record.host ?? null,
      request: record.cause.request,
      since: moment.at,
    });
  }

  #close(place: string, { revision, at }: Moment, entries: LedgerEntries): void {
    const known = this.#open.get(place);
    if (known === undefined) return;
    this.#open.delete(place);
    const { networkId, sortable, sinceRevision } = known;
    entries.closed.push({ networkId, sortable, sinceRevision, until: at, untilRevision: revision });
  }
}

function keyOf(place: { networkId: string; sortable: string }): string {
  return `${place.networkId}/${place.sortable}`;
}

/** Parses only the fields that a holding needs, since this runs for every change of an address. Undefined if the record is invalid. */
function recordOf(value: string): HeldRecord | undefined {
  try {
    const record = JSON.parse(value) as HeldRecord;
    const { address, state, kind, cause } = record;
    const isWhole = [address, state, kind, cause.request].every((text) => typeof text === 'string');
    return isWhole ? record : undefined;
  } catch {
    return undefined;
  }
}
