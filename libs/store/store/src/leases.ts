// The replicated part of leases: which exist, their duration and their keys. The leader decides when a lease expires
// (lease-deadlines.ts) and then ends it with a command.

import { type LeaseRecord } from './types';

/** The prefix of Skein's own keys, as in the contracts. */
export const ownRoot = '/skein/';

interface Lease {
  readonly ttlMs: number;
  /** Number of this grant. Distinguishes the lease from a later one of the same name. */
  readonly grant: number;
  /** The remaining time saved by a leader. Absent: the full time. */
  remainingMs: number | undefined;
  /** A set only if there are several keys. */
  keys: string | Set<string> | undefined;
  /** How many of the keys are Skein's own. */
  ownKeys: number;
}

/** A lease in a snapshot. The snapshot's keys name their leases. */
export interface LeaseSnapshot {
  readonly lease: string;
  readonly ttlMs: number;
  readonly grant: number;
  readonly remainingMs?: number;
}

export class Leases {
  private readonly leases = new Map<string, Lease>();

  /**
   * `granted`: number of generated lease names. `grants`: number of all leases granted. Both are part of the state.
   */
  constructor(
    private granted = 0,
    private grants = 0,
  ) {}

  get counters(): { granted: number; grants: number } {
    return { granted: this.granted, grants: this.grants };
  }

  get size(): number {
    return this.leases.size;
  }

  /** Skips names and grant numbers, so that none is reused after a restore. */
  skip(count: number): void {
    this.granted += count;
    this.grants += count;
  }

  has(lease: string): boolean {
    return this.leases.has(lease);
  }

  get(lease: string): LeaseRecord | undefined {
    const found = this.leases.get(lease);
    return found && record(lease, found);
  }

  /** The keys attached to a lease, ascending. */
  keysOf(lease: string): string[] {
    const keys = this.leases.get(lease)?.keys;
    if (keys === undefined) return [];
    return typeof keys === 'string' ? [keys] : [...keys].sort();
  }

  hasOwnKeys(lease: string): boolean {
    return (this.leases.get(lease)?.ownKeys ?? 0) > 0;
  }

  /** Returns a name that no lease has. */
  freeName(): string {
    do this.granted += 1;
    while (this.leases.has(`lease-${this.granted}`));
    return `lease-${this.granted}`;
  }

  grant(lease: string, ttlMs: number): void {
    this.grants += 1;
    this.restore({ lease, ttlMs, grant: this.grants });
  }

  restore({ lease, ttlMs, grant, remainingMs }: LeaseSnapshot): void {
    this.leases.set(lease, { ttlMs, grant, remainingMs, keys: undefined, ownKeys: 0 });
  }

  /** Saves the remaining time. The full time or more deletes the saved value. */
  checkpoint(lease: string, remainingMs: number): void {
    const found = this.leases.get(lease);
    if (found === undefined) return;
    found.remainingMs = remainingMs < found.ttlMs ? remainingMs : undefined;
  }

  /** Ends a lease and returns its keys in ascending order, so that every replica deletes them in the same order. */
  end(lease: string): string[] {
    const keys = this.keysOf(lease);
    this.leases.delete(lease);
    return keys;
  }

  attach(lease: string, key: string): void {
    const found = this.leases.get(lease);
    if (found === undefined || isAttached(found, key)) return;
    if (found.keys === undefined) found.keys = key;
    else if (typeof found.keys === 'string') found.keys = new Set([found.keys, key]);
    else found.keys.add(key);
    if (key.startsWith(ownRoot)) found.ownKeys += 1;
  }

  detach(lease: string, key: string): void {
    const found = this.leases.get(lease);
    if (found === undefined || !isAttached(found, key)) return;
    if (typeof found.keys === 'object') found.keys.delete(key);
    else found.keys = undefined;
    if (key.startsWith(ownRoot)) found.ownKeys -= 1;
  }

  snapshot(): LeaseSnapshot[] {
    return [...this.leases].map(([lease, { ttlMs, grant, remainingMs }]) =>
      remainingMs === undefined ? { lease, ttlMs, grant } : { lease, ttlMs, grant, remainingMs },
    );
  }

  list(): LeaseRecord[] {
    return [...this.leases].map(([lease, found]) => record(lease, found));
  }
}

function isAttached({ keys }: Lease, key: string): boolean {
  return typeof keys === 'object' ? keys.has(key) : keys === key;
}

function record(lease: string, { ttlMs, grant, remainingMs, keys }: Lease): LeaseRecord {
  const count = keys === undefined ? 0 : typeof keys === 'string' ? 1 : keys.size;
  const left = remainingMs === undefined ? {} : { remainingMs };
  return { lease, ttlMs, grant, keys: count, ...left };
}
