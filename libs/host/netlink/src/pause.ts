// Lets a thread's other work run during a long read or a long list of changes, so that an attach or a lease's renewal does not wait.

import { setImmediate } from 'node:timers/promises';

/** Short against the time of an attach, and long enough that an attach itself rarely pauses. */
const timeSliceMs = 4;
let sliceStartMs = 0;

/** A new call has a whole time slice. */
export function beginTimeSlice(): void {
  sliceStartMs = performance.now();
}

export async function pause(): Promise<void> {
  if (performance.now() - sliceStartMs < timeSliceMs) return;
  await setImmediate();
  beginTimeSlice();
}
