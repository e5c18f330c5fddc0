// Tracks up to which index the log is on disk while several writes are in progress. A truncation also lowers what
// earlier writes can confirm, so that the late completion of an overwritten append confirms nothing (the ABA
// problem).
import { assert } from './assert';

interface PendingWrite {
  readonly id: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The log is durable up to this index once the write completes. Later truncations lower it. */
  provenIndex: number;
}

export class Durability {
  private readonly pending: PendingWrite[] = [];
  private nextId = 1;

  constructor(private durable: number) {}

  get durableIndex(): number {
    return this.durable;
  }

  get hasPending(): boolean {
    return this.pending.length > 0;
  }

  issue(lastIndex: number, lastTerm: number): number {
    const id = this.nextId;
    this.nextId += 1;
    this.pending.push({ id, lastIndex, lastTerm, provenIndex: lastIndex });
    return id;
  }

  truncate(from: number): void {
    this.durable = Math.min(this.durable, from - 1);
    for (const write of this.pending) write.provenIndex = Math.min(write.provenIndex, from - 1);
  }

  /** A snapshot replaced the log and is durable up to `index`. Earlier writes confirm nothing more. */
  restore(index: number): void {
    this.truncate(index + 1);
    this.durable = index;
  }

  /** Returns false if no such write is pending, for example one of an earlier run with the same id. */
  complete(id: number, lastIndex: number, lastTerm: number): boolean {
    const at = this.pending.findIndex((write) => write.id === id);
    const completed = this.pending[at];
    if (completed === undefined) return false;
    if (completed.lastIndex !== lastIndex || completed.lastTerm !== lastTerm) return false;
    for (const write of this.pending.splice(0, at + 1)) {
      assert(write.provenIndex <= write.lastIndex, 'a write confirms entries beyond its last one');
      this.durable = Math.max(this.durable, write.provenIndex);
    }
    return true;
  }
}
