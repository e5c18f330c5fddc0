// The processes of a benchmark on loopback, and their processor time and memory in total.

import { join } from 'node:path';
import { memoryOf, ServiceProcess, type ProcessSpec } from '@skein/local-cluster';
import { cpuMs } from './stack/process-times';

export function loopbackProcess(spec: ProcessSpec, dataDir: string): ServiceProcess {
  const logDir = join(dataDir, 'logs');
  return new ServiceProcess(spec, { logDir, nsenter: '', httpFd: 0, onExit: () => undefined });
}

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
