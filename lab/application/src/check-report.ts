// The result of one check in a table of checks.

import { secondsSince } from './checks';

export interface CheckReport {
  readonly name: string;
  readonly passed: boolean;
  readonly seconds: number;
  /** What the check has seen, or its problem. */
  readonly text: string;
}

export async function runCheck(name: string, run: () => Promise<string>): Promise<CheckReport> {
  const startedAt = performance.now();
  const outcome = await run().then(
    (text) => ({ passed: true, text }),
    (thrown: unknown) => ({
      passed: false,
      text: thrown instanceof Error ? thrown.message : String(thrown),
    }),
  );
  return { name, seconds: secondsSince(startedAt), ...outcome };
}
