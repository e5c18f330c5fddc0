// How long `skein doctor` waits for an answer. Its checks run side by side, and none waits in vain more than twice, so it ends within
// ten seconds if nothing answers. There is no limit for the whole run: a large cluster that keeps answering is checked to the end.

/** The first requests end this long after the start of the process. That is long enough for an election of the managers. */
const firstEndMs = 5_500;

/** The timeout of a connection, and of a request that is sent late. A machine that has needed very long to load this program gets more time. */
export const shortLimitMs = Math.max(2_500, Math.ceil(performance.now()));

/** The limit of a request that is sent now. */
export const limitMs = (): number =>
  Math.max(shortLimitMs, Math.ceil(firstEndMs - performance.now()));
