// Epochs of a cluster. Each recovery from a lost quorum starts a new one, higher than all known epochs.

/** Random bits of the 32-bit epoch. The others count recoveries. */
const randomBits = 20;
const maxCount = 2 ** (32 - randomBits) - 1;
/** Exclusive upper limit of the random number that `nextEpoch` takes. */
export const epochRandomLimit = 2 ** randomBits;

/**
 * Returns an epoch above `highest`. The random part makes it differ from that of another replica which recovers at
 * the same time: of two clusters that result, the one with the lower epoch then stops, instead of both accepting each
 * other's messages. `random` is a new random integer for each recovery, 0 ≤ random < `epochRandomLimit`.
 */
export function nextEpoch(highest: number, random: number): number {
  const count = Math.floor(highest / epochRandomLimit) + 1;
  if (count > maxCount)
    throw new RangeError(`a cluster can be recovered ${maxCount} times at most`);
  return count * epochRandomLimit + random;
}
