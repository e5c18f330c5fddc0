// For work whose failure is an answer too, such as reading a file that may be missing.

/** Returns the result of `work`, or `fallback` if it throws. `work` must not be asynchronous. */
export function tryOr<Result, Fallback>(work: () => Result, fallback: Fallback): Result | Fallback {
  try {
    return work();
  } catch {
    return fallback;
  }
}

/** Whether `work` ends without throwing. */
export function succeeds(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch {
    return false;
  }
}
