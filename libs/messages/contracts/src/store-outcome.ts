// What a failed store request means: whether to try again, and whether it may have been executed. The store client and
// the simulated one both use these rules.

/** The common part of a SkeinError and a refusal. */
export interface StoreFailure {
  readonly code: string;
  readonly facts?: Readonly<Record<string, unknown>>;
}

const retried: ReadonlySet<string> = new Set([
  'unavailable',
  'not_leader',
  'no_leader',
  'overloaded',
  'deadline_exceeded',
  'unknown_outcome',
]);
const open: ReadonlySet<string> = new Set(['deadline_exceeded', 'unknown_outcome']);

/** Whether repeating the same request may succeed. */
export function asksForRetry({ code }: StoreFailure): boolean {
  return retried.has(code);
}

/** Whether the request may have been executed, or still may be. */
export function leavesOpen({ code, facts }: StoreFailure): boolean {
  return open.has(code) || (code === 'unavailable' && facts?.['outcome'] === 'unknown');
}
