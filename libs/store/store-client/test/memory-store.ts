// The store in memory, with the faults that tests cause: expired leases, compactions and outages.

import { SkeinError } from '@skein/contracts';
import type { ReplyByType, StoreRequest } from '@skein/store';
import { InMemoryStore } from '../src/memory-store';
import type { RangeRequest, Store } from '../src/store';

export interface MemoryStore extends Store {
  expireLease(lease: string): void;
  compact(revision: number): void;
  /** Every call throws `unavailable` while this is set. */
  isUnavailable: boolean;
  readonly revision: number;
}

/** `now` returns the time of each commit. Default: the number of commits. */
export function createMemoryStore(options: { now?: () => number } = {}): MemoryStore {
  return new FaultyStore(options.now);
}

class FaultyStore extends InMemoryStore implements MemoryStore {
  isUnavailable = false;

  get revision(): number {
    return this.core.status.revision;
  }

  override async range(request: RangeRequest) {
    this.assertAvailable();
    return super.range(request);
  }

  override async keepAlive(lease: string) {
    this.assertAvailable();
    return super.keepAlive(lease);
  }

  override async leases() {
    this.assertAvailable();
    return super.leases();
  }

  expireLease(lease: string): void {
    this.commit({ type: 'expireLease', lease });
  }

  compact(revision: number): void {
    this.commit({ type: 'compact', revision });
  }

  protected override commit<R extends StoreRequest>(request: R): ReplyByType[R['type']] {
    this.assertAvailable();
    return super.commit(request);
  }

  private assertAvailable(): void {
    if (this.isUnavailable) throw new SkeinError('unavailable', 'The store does not answer');
  }
}
