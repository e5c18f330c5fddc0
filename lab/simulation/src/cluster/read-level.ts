// The consistency levels of reads, and how a simulated replica serves them.
import type { Answer, ReplicaCore } from '@skein/replica';
import type { Outcome, RangeReply, RangeRequest, Store } from '@skein/store';

export type ReadLevel = 'linearizable' | 'lease' | 'bounded' | 'stale';

export interface ReadQuestion {
  readonly level: ReadLevel;
  readonly range: RangeRequest;
  readonly maxStalenessMs: number;
}

export function readAt(
  core: ReplicaCore,
  question: ReadQuestion,
  answer: Answer<RangeReply>,
): void {
  const { level, range, maxStalenessMs } = question;
  const look = (allowed: Outcome<unknown>): void =>
    answer(allowed.ok ? rangeOf(core.store, range) : allowed);
  if (level === 'bounded') core.read(level, { maxStalenessMs }, look);
  else core.read(level, {}, look);
}

export function rangeOf(store: Store, range: RangeRequest): Outcome<RangeReply> {
  return store.range(range);
}
