// The one way for tests and the lab to wait for a state.

const minPauseMs = 10;
const maxPauseMs = 400;

/**
 * Repeats `look` until it neither throws nor returns false, and returns its result. After the limit it throws the last error, so an
 * `expect` in `look` shows the last value. An error that `isFinal` accepts is thrown at once.
 */
export async function eventually<Result>(
  look: () => Result | false | Promise<Result | false>,
  limitMs = 30_000,
  isFinal: (thrown: unknown) => boolean = () => false,
): Promise<Result> {
  const endAt = performance.now() + limitMs;
  for (;;) {
    const startedAt = performance.now();
    try {
      const result = await look();
      if (result !== false) return result;
      if (startedAt > endAt) throw new Error(`still false after ${limitMs} ms: ${String(look)}`);
    } catch (thrown) {
      if (startedAt > endAt || isFinal(thrown)) throw thrown;
    }
    // An expensive look is repeated less often, to leave the processors to the programs that it waits for.
    const pauseMs = Math.min(maxPauseMs, Math.max(minPauseMs, 4 * (performance.now() - startedAt)));
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** `eventually` for a report: waits until `look` finds no problem, and returns the problems that are left after the limit. */
export async function lastingProblems(
  look: () => Promise<readonly string[]>,
  limitMs?: number,
): Promise<readonly string[]> {
  let problems: readonly string[] = [];
  await eventually(async () => {
    problems = await look().catch((thrown: unknown) => [String(thrown)]);
    return problems.length === 0;
  }, limitMs).catch(() => undefined);
  return problems;
}
