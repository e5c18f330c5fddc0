// A local cluster has its own pid namespace. Outside of it, the same number is another process.

import { readdirSync } from 'node:fs';
import { tryOr } from '@skein/basics';
import { readOwnFile } from '@skein/machine';

/** The pids of the supervisor's children as this process sees them, by their pids in the cluster. */
export function outerPids(supervisor: number): Map<number, number> {
  const found = new Map<number, number>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    // Empty if the process has ended meanwhile.
    const status = tryOr(() => readOwnFile(`/proc/${pid}/status`), '');
    if (!status.includes(`\nPPid:\t${supervisor}\n`)) continue;
    const inner = /^NSpid:.*\s(\d+)$/m.exec(status)?.[1];
    if (inner !== undefined) found.set(Number(inner), pid);
  }
  return found;
}
