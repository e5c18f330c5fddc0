// How long a flapping host is kept down: longer each time, until it has stayed up. Pure.

/** Number of times down without a delay, so that a host can be restarted twice. */
const freeDowns = 3;
const firstHoldBackMs = 2_000;
const longestHoldBackMs = 60_000;
/** Each uninterrupted period of this length up subtracts one from the count. */
const forgiveMs = 60_000;

/** The count after a host goes down that was up for `upForMs`. */
export function flapsAfterDown(flaps: number, upForMs: number): number {
  return Math.max(0, flaps - Math.floor(Math.max(0, upForMs) / forgiveMs)) + 1;
}

/**
 * The count after a reboot that ended before the host was missed, such as in a restart of the whole cluster. That is not a flap. Undefined
 * instead of 0, as in the host's record.
 */
export function flapsAfterReboot(flaps: number, upForMs: number): number | undefined {
  const left = flapsAfterDown(flaps, upForMs) - 1;
  return left === 0 ? undefined : left;
}

/** Minimum time down for a host with this count. */
export function holdBackMs(flaps: number): number {
  const counted = flaps - freeDowns;
  if (counted <= 0) return 0;
  return Math.min(longestHoldBackMs, firstHoldBackMs * 2 ** (counted - 1));
}
