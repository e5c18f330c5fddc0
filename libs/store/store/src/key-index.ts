// All keys with their versions, oldest first. Reads work for the current and every uncompacted revision.

import { SortedKeys } from './sorted-keys';
import { type Span } from './span';
import { type KeyValue } from './types';

/** A list only if there are several versions, because most keys have one. */
export type Versions = KeyValue | KeyValue[];

/** Called for each key. Return `true` to stop. */
export type Visit = (kv: KeyValue) => boolean;

/** Paged reads for which the number of remaining keys is remembered. */
const maxReaders = 64;

/** Many small tables instead of one, because a large one blocks the process when it doubles its size. */
const tableCount = 64;

export class KeyIndex {
  // Invariant: a list is never empty, ascends by modRevision, and holds no two versions of one revision.
  private readonly tables = Array.from({ length: tableCount }, () => new Map<string, Versions>());
  // Invariant: every key is in exactly one of the two: `live`, or `buried` if its newest version is a tombstone.
  private readonly live = new SortedKeys();
  private readonly buried = new SortedKeys();
  /** Number of keys from the next page of a paged read on, at its revision. That number never changes. */
  private readonly left = new Map<string, number>();

  /** Keys that are live now. */
  get size(): number {
    return this.live.size;
  }

  /** The live version of a key now, or as of `revision`. */
  get(key: string, revision?: number): KeyValue | undefined {
    return visible(this.table(key).get(key), revision);
  }

  /** All stored versions of a key, including compacted ones. */
  find(key: string): Versions | undefined {
    return this.table(key).get(key);
  }

  /**
   * Adds a version, possibly a tombstone, and returns the live one that it replaces. `versions` is the result of
   * `find`.
   */
  add(kv: KeyValue, versions: Versions | undefined): KeyValue | undefined {
    const { key } = kv;
    if (versions === undefined) {
      this.table(key).set(key, kv);
      (kv.version === 0 ? this.buried : this.live).add(key);
      return undefined;
    }
    const last = newest(versions);
    if (last.modRevision >= kv.modRevision) {
      throw new Error(`key index: revision ${kv.modRevision} of a key does not follow its last`);
    }
    if (Array.isArray(versions)) versions.push(kv);
    else this.table(key).set(key, [versions, kv]);
    const wasLive = last.version !== 0;
    const isLive = kv.version !== 0;
    if (wasLive !== isLive) {
      (wasLive ? this.live : this.buried).remove(key);
      (isLive ? this.live : this.buried).add(key);
    }
    return wasLive ? last : undefined;
  }

  /** Number of keys in a span. Needs no values unless an earlier revision is given. */
  count(span: Span, revision?: number): number {
    if (span.single) return this.get(span.key, revision) === undefined ? 0 : 1;
    if (revision === undefined) return this.live.count(span.from, span.end);
    const left = this.left.get(pageKey(span, revision));
    if (left !== undefined) return left;
    let count = 0;
    this.scan(span, revision, () => {
      count += 1;
      return false;
    });
    return count;
  }

  /** Remembers that `count` keys follow after `last`. Counting them again for each page would take quadratic time. */
  noteLeft(span: Span, revision: number, last: string, count: number): void {
    if (span.single) return;
    this.left.set(pageKey({ ...span, from: `${last}\0` }, revision), count);
    const [oldest] = this.left.keys();
    if (this.left.size > maxReaders && oldest !== undefined) this.left.delete(oldest);
  }

  /** Visits the live versions of a span in the order of their keys, as of `revision`; `undefined` means now. */
  scan(span: Span, revision: number | undefined, visit: Visit): void {
    if (span.single) {
      const kv = this.get(span.key, revision);
      if (kv !== undefined) visit(kv);
      return;
    }
    const { from, end } = span;
    if (revision !== undefined && this.buried.count(from, end) > 0) {
      this.scanAll(from, end, (versions) => {
        const kv = visible(versions, revision);
        return kv !== undefined && visit(kv);
      });
      return;
    }
    this.live.scan(from, end, (key) => {
      const kv = this.get(key, revision);
      return kv !== undefined && visit(kv);
    });
  }

  /** Like `scan` for the current revision, from the last key to the first. */
  scanBack(span: Span, visit: Visit): void {
    if (span.single) {
      this.scan(span, undefined, visit);
      return;
    }
    this.live.scanBack(span.from, span.end, (key) => {
      const kv = this.get(key);
      return kv !== undefined && visit(kv);
    });
  }

  /** All live versions in a span as of `revision`, ascending; `undefined` means now. */
  collect(span: Span, revision?: number): KeyValue[] {
    const found: KeyValue[] = [];
    this.scan(span, revision, (kv) => {
      found.push(kv);
      return false;
    });
    return found;
  }

  /**
   * Visits all keys after `after` in order, including tombstones, in their current state. The caller may pause, let
   * writes happen and continue after the last key. Keys that exist all the time are visited exactly once.
   */
  resume(after: string | undefined, visit: (key: string, versions: Versions) => boolean): void {
    this.scanAll(after ?? '', undefined, (versions, key) => key !== after && visit(key, versions));
  }

  /** Deletes the versions of `key` that no read at `revision` or later can see. */
  trim(key: string, revision: number): void {
    const table = this.table(key);
    const versions = table.get(key);
    if (versions === undefined) return;
    const list = Array.isArray(versions) ? versions : [versions];
    let keepFrom = Math.max(0, below(list, revision) - 1);
    const first = list[keepFrom];
    if (first !== undefined && first.modRevision <= revision && first.version === 0) keepFrom += 1;
    const kept = list[keepFrom];
    if (kept === undefined) {
      table.delete(key);
      this.buried.remove(key);
    } else if (keepFrom === list.length - 1) table.set(key, kept);
    else if (keepFrom > 0) list.splice(0, keepFrom);
  }

  /** Merges both sets in order. */
  private scanAll(
    from: string,
    end: string | undefined,
    visit: (versions: Versions, key: string) => boolean,
  ): void {
    const meet = (key: string): boolean => {
      const versions = this.table(key).get(key);
      return versions !== undefined && visit(versions, key);
    };
    let hasEnded = false;
    let next = from;
    // Before each deleted key, visit the live ones up to it. No key is in both sets.
    this.buried.scan(from, end, (buried) => {
      this.live.scan(next, buried, (key) => (hasEnded = meet(key)));
      next = buried;
      hasEnded ||= meet(buried);
      return hasEnded;
    });
    if (!hasEnded) this.live.scan(next, end, meet);
  }

  private table(key: string): Map<string, Versions> {
    const { length } = key;
    const mixed = key.charCodeAt(length - 1) * 31 + key.charCodeAt(length >> 1) * 7 + length;
    return this.tables[(mixed ^ key.charCodeAt(length - 2)) & (tableCount - 1)]!;
  }
}

function pageKey({ from, end }: Extract<Span, { single: false }>, revision: number): string {
  return JSON.stringify([revision, from, end]);
}

function newest(versions: Versions): KeyValue {
  return Array.isArray(versions) ? versions[versions.length - 1]! : versions;
}

/** The live version as of `revision`; `undefined` means now. */
export function visible(
  versions: Versions | undefined,
  revision: number | undefined,
): KeyValue | undefined {
  if (versions === undefined) return undefined;
  let kv: KeyValue | undefined;
  if (revision === undefined) kv = newest(versions);
  else if (Array.isArray(versions)) kv = versions[below(versions, revision) - 1];
  else if (versions.modRevision <= revision) kv = versions;
  return kv === undefined || kv.version === 0 ? undefined : kv;
}

/** How many versions are of `revision` or before. */
function below(versions: readonly KeyValue[], revision: number): number {
  let low = 0;
  let high = versions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (versions[middle]!.modRevision <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
