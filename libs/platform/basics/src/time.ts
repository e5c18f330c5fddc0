// The clock and timers as a port, so that a simulation can replace them.

export interface Time {
  /** Milliseconds since the epoch, shown to people. */
  wallMs(): number;
  /** Milliseconds since an arbitrary moment. Never decreases. */
  monotonicMs(): number;
  /**
   * Calls `action` after `ms`. Returns a function that cancels it. A call that `isRegular` may come earlier, together with other regular
   * ones, so that an idle process wakes up once for all of them.
   */
  after(ms: number, action: () => void, isRegular?: boolean): () => void;
  /** Calls `action` after everything that is ready has run. */
  soon(action: () => void): void;
}

/** Resolves after `ms`. */
export function elapsed(time: Pick<Time, 'after'>, ms: number): Promise<void> {
  return new Promise((resolve) => void time.after(ms, resolve));
}

/** Resolves with the work's result, or with undefined after `ms`. Rejects if the work does. */
export async function atMost<Result>(
  time: Pick<Time, 'after'>,
  ms: number,
  work: Promise<Result>,
): Promise<Result | undefined> {
  const limit = Promise.withResolvers<undefined>();
  const cancel = time.after(ms, () => limit.resolve(undefined));
  try {
    return await Promise.race([work, limit.promise]);
  } finally {
    cancel();
  }
}

/** Calls `action` every `ms`. Returns a function that stops it. */
export function every(time: Pick<Time, 'after'>, ms: number, action: () => void): () => void {
  let cancel = (): void => undefined;
  const again = (): void => {
    const repeat = (): void => {
      again();
      action();
    };
    cancel = time.after(ms, repeat, true);
  };
  again();
  return () => cancel();
}
