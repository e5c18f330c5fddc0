// Repeats a call until it is answered or times out. Each write has a number by which the store recognizes repetitions, so it is executed at
// most once.

import { asksForRetry, leavesOpen, SkeinError, withRetry } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import type { Time } from '@skein/basics';
import type { Once } from '@skein/store';

/** Time limit of an attempt. Its server may have failed, so the call is then repeated. */
export const attemptTimeoutMs = 1_500;

/** Notifies waiting calls of a new leader. */
export class LeaderSignal {
  private readonly waiting = new Set<() => void>();

  raise(): void {
    for (const wake of [...this.waiting]) wake();
  }

  /** Calls `wake` at the next signal. Returns a function that cancels this. */
  next(wake: () => void): () => void {
    const once = (): void => {
      this.waiting.delete(once);
      wake();
    };
    this.waiting.add(once);
    return () => this.waiting.delete(once);
  }
}

export interface RetriedCall<Reply> {
  /** Sends the call. The request is the same each time. */
  readonly send: (deadline: Deadline) => Promise<Reply>;
  readonly deadline: Deadline;
  readonly signal: LeaderSignal;
  /** True if the call may change the state. After a timeout its outcome is then unknown. */
  readonly isWrite: boolean;
  /** Timers, and the clock of `deadline`. */
  readonly time: Time;
  /** Returns a number in [0, 1). Varies the delays, so that many callers do not retry at the same moment. */
  readonly random: () => number;
}

/** An attempt with so little time may get no answer from a store that works. The call then fails with the reason that it heard before. */
const shortAttemptMs = 100;

export async function callWithRetry<Reply>(call: RetriedCall<Reply>): Promise<Reply> {
  let mayHaveRun = false;
  let reason: SkeinError | undefined;
  let isShort = false;
  const next = (): Promise<Reply> => {
    isShort = call.deadline.remainingMs() <= shortAttemptMs;
    return attempt(call);
  };
  try {
    return await withRetry(next, {
      mayRepeat: (error) => {
        // An old leader and its successor may both get a request, and the refusal of the old one can arrive first. So a write is
        // certainly not executed only if no replica has received it.
        mayHaveRun ||= leavesOpen(error) || error.code !== 'unavailable';
        if (reason === undefined || !isShort || !leavesOpen(error)) reason = error;
        return asksForRetry(error);
      },
      pause: (ms) => pauseOrSignal(ms, call),
      remainingMs: () => call.deadline.remainingMs(),
      random: call.random,
    });
  } catch (thrown) {
    const error = SkeinError.from(thrown);
    // The store has executed this write or a later one of the same client, and no longer has the answer.
    if (error.code === 'request_superseded') throw timedOut(error, call.isWrite);
    throw asksForRetry(error) ? timedOut(reason ?? error, call.isWrite && mayHaveRun) : error;
  }
}

/** Ends with the answer, after its time limit, or when there is a new leader, which has not received the request. */
function attempt<Reply>({ send, deadline, signal, time }: RetriedCall<Reply>): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const unsubscribe = signal.next(() =>
      reject(new SkeinError('deadline_exceeded', 'The leader has changed')),
    );
    const limit = Deadline.after(attemptTimeoutMs, () => time.monotonicMs());
    send(Deadline.earlier(deadline, limit)).then(resolve, reject).finally(unsubscribe);
  });
}

function pauseOrSignal(
  ms: number,
  { signal, time }: Pick<RetriedCall<unknown>, 'signal' | 'time'>,
): Promise<void> {
  return new Promise((resolve) => {
    const unsubscribe = signal.next(done);
    const cancel = time.after(ms, done);
    function done(): void {
      unsubscribe();
      cancel();
      resolve();
    }
  });
}

function timedOut(last: SkeinError, isOutcomeUnknown: boolean): SkeinError {
  if (!isOutcomeUnknown) return last;
  const reason = last.code === 'overloaded' ? last.message : 'Request to the store timed out';
  const message = `${reason}: the outcome of the write is unknown`;
  return new SkeinError('unknown_outcome', message, { cause: last });
}

/** Below the number of answers that the store keeps for each client. */
export const maxWritesInFlight = 512;

export class OnceNumbers {
  private last = 0;
  // Invariant: in ascending order, because numbers are assigned in order and a Set keeps the order of insertion.
  private readonly pending = new Set<number>();
  private readonly queue: (() => void)[] = [];

  constructor(private readonly client: string) {}

  /** Runs one write with a new number. All its attempts use the same number. */
  async run<Reply>(write: (once: Once) => Promise<Reply>): Promise<Reply> {
    if (this.pending.size >= maxWritesInFlight) {
      await new Promise<void>((resolve) => this.queue.push(resolve));
    }
    const sequence = (this.last += 1);
    this.pending.add(sequence);
    const settledBelow = this.pending.values().next().value ?? sequence;
    try {
      return await write({ client: this.client, sequence, settledBelow });
    } finally {
      this.pending.delete(sequence);
      this.queue.shift()?.();
    }
  }
}
