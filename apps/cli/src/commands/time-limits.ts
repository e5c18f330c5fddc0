// How long `skein doctor` waits for an answer. Its checks run side by side, and none waits in vain more than twice, so it ends within
// ten seconds if nothing answers. There is no limit for the whole run: a large cluster that keeps answering is checked to the end.

/** Long enough for an election of the managers. */
const firstMs = 5_000;
/** For a request that is sent after an earlier one has used up that time. */
export const laterMs = 2_500;

/** The limit of a request that is sent now, in milliseconds. */
export type TimeLimit = () => number;

export function timeLimits(): TimeLimit {
  const endMs = performance.now() + firstMs;
  return () => Math.max(laterMs, Math.ceil(endMs - performance.now()));
}
