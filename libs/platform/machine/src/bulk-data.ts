// Prepares the garbage collector for a process that relays many megabytes a second.

import { setFlagsFromString } from 'node:v8';

let isPrepared = false;

/**
 * By default, V8 marks the whole heap again and again for buffers, even if they are already
 * garbage. That is a large part of the work. With this flag, it mostly collects only the young
 * generation. It is not on Node's command line, where a flag that V8 has dropped stops the start.
 */
export function expectBulkData(): void {
  if (!isPrepared) setFlagsFromString('--external-memory-accounted-in-global-limit');
  isPrepared = true;
}
