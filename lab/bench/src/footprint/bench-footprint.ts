// `bench footprint`: measures what a local cluster of three managers and three hosts costs without load: the time of its start, its
// processor time and memory when idle, and the processor time of one command. It runs a temporary copy of the installed package,
// which is what users run.

import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Stack } from '@skein/harness';
import { memoryOf, searchPath } from '@skein/local-cluster';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import type { Machine } from '../machine';
import { stackOptions } from '../stack/bench-stack';
import { cpuMs, timesOf } from '../stack/process-times';

export interface FootprintOptions extends BenchRun {
  readonly quick: boolean;
}

export interface ProcessFootprint {
  /** `programs` stands for the programs that the services have run, such as `ip`. */
  readonly name: string;
  /** Of one core. */
  readonly cpuPercent: number;
  readonly pssMib: number;
}

export interface FootprintReport {
  readonly what: 'footprint';
  readonly machine: Machine;
  readonly idleSeconds: number;
  readonly rows: readonly FigureRow[];
  readonly processes: readonly ProcessFootprint[];
}

interface Plan {
  readonly starts: number;
  /** V8 compiles and shrinks its heaps in the first seconds after a start. */
  readonly settleMs: number;
  readonly idleMs: number;
  readonly commandRounds: number;
}

const fullPlan: Plan = { starts: 3, settleMs: 20_000, idleMs: 30_000, commandRounds: 5 };
const quickPlan: Plan = { starts: 1, settleMs: 0, idleMs: 1_000, commandRounds: 1 };
/** Several, since the kernel reports processor time in steps of 10 ms. */
const callsPerRound = 4;
const network = 'bench';

export async function benchFootprint(options: FootprintOptions): Promise<FootprintReport> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-package-'));
  const home = join(folder, 'skein');
  // The launcher of a clone sets it, and the services would inherit it.
  const { NODE_COMPILE_CACHE: cache } = process.env;
  delete process.env['NODE_COMPILE_CACHE'];
  try {
    await promisify(execFile)(process.execPath, [
      join(options.home, 'tools/program-folder.mjs'),
      home,
    ]);
    // A package of a release has its own Node.
    symlinkSync(process.execPath, join(home, 'node'));
    // Keeps the cluster's files out of the user's state folder.
    mkdirSync(join(home, '.skein'));
    return await measurePackage({ ...options, home, path: searchPath(options.home, options.path) });
  } finally {
    if (cache !== undefined) process.env['NODE_COMPILE_CACHE'] = cache;
    rmSync(folder, { recursive: true, force: true });
  }
}

function measurePackage(options: FootprintOptions): Promise<FootprintReport> {
  const { home, path, progress } = options;
  const plan = options.quick ? quickPlan : fullPlan;
  return interruptible<FootprintReport>(async (signal) => {
    const machine = machineOf(options);
    const starts: Sample[] = [];
    for (;;) {
      const startedAt = performance.now();
      const stack = await Stack.start(stackOptions({ home, path, hosts: 3, progress }, signal));
      try {
        const subnets = [{ cidr: '10.64.0.0/24' }];
        await stack.ask('POST', '/v1/networks', { name: network, subnets });
        await attachContainer(stack, 'h1');
        starts.push({ time: (performance.now() - startedAt) / 1_000 });
        if (starts.length < plan.starts) continue;
        for (const host of ['h2', 'h3']) await attachContainer(stack, host);
        progress(`idle for ${(plan.settleMs + plan.idleMs) / 1_000} s`);
        await delay(plan.settleMs, null, { signal });
        const processes = await measureIdle(stack, plan.idleMs, signal);
        const head = { figure: 'start', title: 'start to the first attach' };
        const rows = [
          ...idleRows(processes),
          ...(await commandRows(stack, options, plan.commandRounds)),
          ...rowsOf(head, [{ name: 'time', unit: 's' }], { skein: starts, peer: [] }),
        ];
        return { what: 'footprint', machine, idleSeconds: plan.idleMs / 1_000, rows, processes };
      } finally {
        await stack.stop();
      }
    }
  });
}

async function attachContainer(stack: Stack, host: string): Promise<void> {
  const name = `on-${host}`;
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  const path = `/v1/networks/${network}/endpoints?wait=10000`;
  await stack.ask('POST', path, { host, name, sandbox: { netns } });
}

async function measureIdle(
  stack: Stack,
  idleMs: number,
  signal: AbortSignal,
): Promise<ProcessFootprint[]> {
  const { control, record } = stack.cluster;
  const { times } = await timesOf(stack.cluster, () => delay(idleMs, null, { signal }));
  const { processes } = await control.call('status', {});
  const kib = new Map(processes.map(({ name, proportionalKib }) => [name, proportionalKib]));
  kib.set('supervisor', memoryOf(record.supervisor.pid).proportionalKib);
  return Object.entries(times)
    .filter(([name]) => name !== 'client')
    .map(([name, ms]) => ({
      name,
      cpuPercent: (ms * 100) / idleMs,
      pssMib: (kib.get(name) ?? 0) / 1_024,
    }));
}

function idleRows(processes: readonly ProcessFootprint[]): FigureRow[] {
  const measures: Measure[] = [
    { name: 'CPU', unit: '%' },
    { name: 'PSS', unit: 'MiB' },
  ];
  const total: Sample = {
    CPU: processes.reduce((sum, { cpuPercent }) => sum + cpuPercent, 0),
    PSS: processes.reduce((sum, { pssMib }) => sum + pssMib, 0),
  };
  return rowsOf({ figure: 'idle', title: 'idle cluster' }, measures, { skein: [total], peer: [] });
}

/** Runs the launcher, as a user does. The peer is a Node process that does nothing. */
async function commandRows(
  { cluster }: Stack,
  { home, path }: FootprintOptions,
  rounds: number,
): Promise<FigureRow[]> {
  const env = { PATH: path, SKEIN_URL: cluster.url, SKEIN_TOKEN: cluster.token };
  const measure = async (program: string, args: readonly string[]): Promise<Sample> => {
    const before = cpuMs(process.pid).ended;
    for (let call = 0; call < callsPerRound; call += 1) {
      await promisify(execFile)(program, args, { env });
    }
    return { CPU: (cpuMs(process.pid).ended - before) / callsPerRound };
  };
  const samples: { skein: Sample[]; peer: Sample[] } = { skein: [], peer: [] };
  for (let round = 0; round < rounds; round += 1) {
    samples.skein.push(await measure(join(home, 'skein'), ['network', 'list']));
    samples.peer.push(await measure(process.execPath, ['--eval', '0']));
  }
  const head = { figure: 'command', title: 'skein network list' };
  return rowsOf(head, [{ name: 'CPU', unit: 'ms' }], samples);
}
