// For commands that run until Ctrl-C.

import { setTimeout as delay } from 'node:timers/promises';

/** Aborts at the first Ctrl-C. */
export function untilInterrupt(): AbortSignal {
  const control = new AbortController();
  process.once('SIGINT', () => control.abort());
  return control.signal;
}

/** Resolves early if the signal aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return delay(ms, undefined, { signal }).catch(() => undefined);
}
