// The processor time and memory of a benchmark's processes in total.

import { memoryOf } from '@skein/local-cluster';
import { cpuMs } from './stack/process-times';

/** Ended processes count as 0. */
export function cpuMsOf(pids: readonly (number | null)[]): number {
  return pids.reduce<number>((sum, pid) => sum + (pid === null ? 0 : cpuMs(pid).own), 0);
}

export function memoryOfAll(pids: readonly (number | null)[]) {
  const each = pids.map((pid) => memoryOf(pid));
  return {
    residentKib: each.reduce((sum, { residentKib }) => sum + residentKib, 0),
    proportionalKib: each.reduce((sum, { proportionalKib }) => sum + proportionalKib, 0),
  };
}
