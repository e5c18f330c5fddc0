// Repeats requests to etcd until they are answered or their time is over.

import { SkeinError } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { callWithRetry, LeaderSignal, type CallOptions } from '@skein/store-client';
import type { Time } from '@skein/basics';

type Send<Reply> = (timeoutMs: number) => Promise<Reply>;

export class Retries {
  /** Never raised: etcd does not announce its leaders. */
  readonly #signal = new LeaderSignal();

  constructor(
    private readonly time: Time,
    private readonly random: () => number,
    private readonly timeoutMs: number,
  ) {}

  deadlineOf({ timeoutMs = this.timeoutMs, context }: CallOptions = {}): Deadline {
    const own = Deadline.after(timeoutMs, () => this.time.monotonicMs());
    return context === undefined ? own : Deadline.earlier(own, context.deadline);
  }

  read<Reply>(options: CallOptions | undefined, send: Send<Reply>): Promise<Reply> {
    return this.#repeated(this.deadlineOf(options), false, send);
  }

  write<Reply>(deadline: Deadline, send: Send<Reply>): Promise<Reply> {
    return this.#repeated(deadline, true, send);
  }

  #repeated<Reply>(deadline: Deadline, isWrite: boolean, send: Send<Reply>): Promise<Reply> {
    return callWithRetry({
      send: (attemptDeadline) => send(attemptDeadline.remainingMs()),
      deadline,
      signal: this.#signal,
      isWrite,
      time: this.time,
      random: this.random,
    });
  }
}

/** Ends the attempts of a write. Becomes `unknown_outcome` for the caller. */
export function outcomeUnknown(cause?: unknown): SkeinError {
  const message = 'etcd cannot tell whether the write was committed';
  return new SkeinError('request_superseded', message, { cause });
}
