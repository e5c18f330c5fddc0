// V8 shrinks its heap only while it collects garbage, which an idle service never causes. It would keep up to 30 MiB from its start.

import { setTimeout as sleep } from 'node:timers/promises';
import { measureMemory } from 'node:vm';

const startMs = 4_000;
/** Before each collection. V8 gives memory back only if the process has allocated little since the one before. */
const pausesMs = [2_000, 8_000];
/** A service that works for a larger share of its time collects by itself, and a further collection would only delay its requests. */
const idleUtilization = 0.08;

/** Uses Node's only call that starts a collection in small steps, so that a leader does not pause. */
export async function collectStartGarbage(): Promise<void> {
  await sleep(startMs, undefined, { ref: false });
  for (const ms of pausesMs) {
    const before = performance.eventLoopUtilization();
    await sleep(ms, undefined, { ref: false });
    if (performance.eventLoopUtilization(before).utilization < idleUtilization)
      void measureMemory({ execution: 'eager' });
  }
}
