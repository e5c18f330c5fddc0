// Memory of a process as reported by the kernel.

import { tryOr } from '@skein/basics';
import { readOwnFile } from '@skein/machine';

export interface Memory {
  readonly residentKib: number;
  readonly proportionalKib: number;
}

/** With the resolver process that an agent has started. Zeros if the process has exited. */
export function memoryOf(pid: number | null): Memory {
  const parts = (pid === null ? [] : [pid, ...resolversOf(pid)]).map(ownMemory);
  const sum = (field: keyof Memory): number => parts.reduce((all, each) => all + each[field], 0);
  return { residentKib: sum('residentKib'), proportionalKib: sum('proportionalKib') };
}

function resolversOf(pid: number): number[] {
  try {
    const children = readOwnFile(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
    return children
      .map(Number)
      .filter((child) => readOwnFile(`/proc/${child}/cmdline`).includes('/resolver.js'));
  } catch {
    return [];
  }
}

function ownMemory(pid: number): Memory {
  const text = tryOr(() => readOwnFile(`/proc/${pid}/smaps_rollup`), '');
  const field = (name: string) =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  return { residentKib: field('Rss'), proportionalKib: field('Pss') };
}
