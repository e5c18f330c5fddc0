// The demo's report: the observations of each step, and measurements.

import { arch, cpus, release, totalmem } from 'node:os';
import type { ProcessStatus } from '@skein/local-cluster';

export interface Observation {
  /** One line about what was observed, not what was expected. */
  readonly observed: string;
  readonly facts: Readonly<Record<string, unknown>>;
}

export interface StepReport extends Partial<Observation> {
  readonly id: string;
  readonly title: string;
  readonly outcome: 'held' | 'skipped' | 'failed' | 'not reached';
  readonly durationMs: number;
  readonly error?: string;
}

/** Measurements of the steps. */
export interface Figures {
  /** From killing the leader with -9 to the answer to the next attach. */
  failoverMs?: number;
  pingsLost?: number;
  duplicateAddresses?: number;
  repairs?: number;
  /** From sending an attach to the first answered ping from another host. */
  attachToReachableMs?: number;
}

export interface DemoReport {
  readonly ok: boolean;
  readonly startMs: number;
  readonly totalMs: number;
  readonly steps: readonly StepReport[];
  readonly figures: Figures;
  readonly memory: {
    readonly residentMib: number;
    readonly proportionalMib: number;
    readonly processes: readonly ProcessStatus[];
  };
  readonly machine: { cpus: number; memoryMib: number; kernel: string; arch: string; node: string };
}

const mib = (kib: number) => Math.round(kib / 1024);

export function memoryReport(processes: readonly ProcessStatus[]): DemoReport['memory'] {
  const sum = (field: 'residentKib' | 'proportionalKib') =>
    mib(processes.reduce((total, process) => total + process[field], 0));
  return { residentMib: sum('residentKib'), proportionalMib: sum('proportionalKib'), processes };
}

export function machineReport(): DemoReport['machine'] {
  return {
    cpus: cpus().length,
    memoryMib: Math.round(totalmem() / 2 ** 20),
    kernel: release(),
    arch: arch(),
    node: process.versions.node,
  };
}

/** The final summary with one line for each measurement. */
export function summaryLines(report: DemoReport): string[] {
  const { figures, memory, steps } = report;
  const held = steps.filter((step) => step.outcome === 'held').length;
  const skipped = steps.filter((step) => step.outcome === 'skipped').length;
  const skipNote = skipped === 0 ? '' : `; ${skipped} skipped`;
  const line = (label: string, value: string) => `  ${label.padEnd(44)} ${value}`;
  const ms = (value: number | undefined) => (value === undefined ? '–' : `${Math.round(value)} ms`);
  const count = (value: number | undefined) => (value === undefined ? '–' : String(value));
  return [
    `${held} of ${steps.length} steps passed in ${(report.totalMs / 1000).toFixed(1)} s (start ${(report.startMs / 1000).toFixed(1)} s)${skipNote}`,
    line('leader killed → next attach', ms(figures.failoverMs)),
    line('attach → reachable from another host', ms(figures.attachToReachableMs)),
    line('pings lost', count(figures.pingsLost)),
    line('duplicate addresses', count(figures.duplicateAddresses)),
    line('repairs of the deleted forwarding entry', count(figures.repairs)),
    line(
      `memory of ${memory.processes.length} processes`,
      `${memory.residentMib} MiB resident (${memory.proportionalMib} MiB with shared memory counted once)`,
    ),
  ];
}
