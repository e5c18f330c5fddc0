// Memory of a process as reported by the kernel.

import { readOwnFile } from '@skein/files';

export interface Memory {
  readonly residentKib: number;
  readonly proportionalKib: number;
}

/** Zeros if the process has exited. */
export function memoryOf(pid: number | null): Memory {
  if (pid === null) return { residentKib: 0, proportionalKib: 0 };
  try {
    const text = readOwnFile(`/proc/${pid}/smaps_rollup`);
    const field = (name: string) =>
      Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
    return { residentKib: field('Rss'), proportionalKib: field('Pss') };
  } catch {
    return { residentKib: 0, proportionalKib: 0 };
  }
}
