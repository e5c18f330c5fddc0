// V8 shrinks its heap only while it collects garbage, which an idle service never causes. It would keep up to 30 MiB from its start.

import { measureMemory } from 'node:vm';

/** V8 gives memory back only if the process has allocated little since the collection before. */
const collectAfterMs = [6_000, 14_000];

/** Uses Node's only call that starts a collection in small steps, so that a leader does not pause. */
export function collectStartGarbage(): void {
  for (const ms of collectAfterMs)
    setTimeout(() => void measureMemory({ execution: 'eager' }), ms).unref();
}
