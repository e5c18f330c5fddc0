// The clock and timers of the machine.

import type { Time } from '@skein/basics';

/** Node's timers may fire this much before their time by `performance.now()`. */
const earlyMs = 2;

/** Its timers don't keep the process alive. */
export const systemTime: Time = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after: (ms, action, isRegular = false) => {
    if (isRegular) return atNextMultiple(ms, action);
    const timeout = setTimeout(action, ms).unref();
    return () => clearTimeout(timeout);
  },
  soon: (action) => void setImmediate(action),
};

/** The regular actions, by the time at which they are due. */
const due = new Map<number, Set<{ readonly action: () => void }>>();

/** So the actions for every 200 ms, 1 s and 5 s all run in one iteration of the event loop. */
function atNextMultiple(ms: number, action: () => void): () => void {
  const nowMs = performance.now();
  const atMs = (Math.floor((nowMs + earlyMs) / ms) + 1) * ms;
  const calls = due.get(atMs) ?? new Set();
  if (!due.has(atMs)) {
    due.set(atMs, calls);
    setTimeout(() => {
      due.delete(atMs);
      for (const call of calls) call.action();
    }, atMs - nowMs).unref();
  }
  const call = { action };
  calls.add(call);
  return () => void calls.delete(call);
}
