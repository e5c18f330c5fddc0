// `bench configuration`: applies a file of 500 networks with 20 rules each, and measures the
// commands that read such a cluster.

import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import { withStack } from '../stack/bench-stack';
import { cpuMs } from '../stack/process-times';

export interface ConfigurationOptions extends BenchRun {
  readonly networks: number;
  readonly rounds: number;
}

const rulesOfNetwork = 20;
/** Node runs this before the command. It writes the peak of the resident memory, in KiB. */
const memoryReport = `process.on('exit', () =>
  require('fs').writeFileSync(__dirname + '/peak', String(process.resourceUsage().maxRSS)));`;

const measures: Measure[] = [
  { name: 'time', unit: 's' },
  { name: 'CPU', unit: 's' },
  { name: 'memory', unit: 'MiB' },
];
const measuresOfDiff: Measure[] = [
  { name: 'time', unit: 's', goal: { of: 'value', atMost: 5 } },
  { name: 'CPU', unit: 's' },
  { name: 'memory', unit: 'MiB', goal: { of: 'value', atMost: 200 } },
];

export function benchConfiguration(options: ConfigurationOptions) {
  const { networks, rounds, progress } = options;
  return withStack({ ...options, hosts: 1 }, async (stack, machine, signal) => {
    const file = join(stack.dataDir, 'skein.json');
    writeFileSync(file, JSON.stringify(configurationOf(networks)));
    writeFileSync(join(stack.dataDir, 'peak.cjs'), memoryReport);
    const run = (...args: string[]) => measure(stack, args, signal);
    progress(`apply ${networks} networks with ${rulesOfNetwork} rules each`);
    const applied = await run('apply', '-f', file);
    const reported = applied.stderr.split('\n').filter((line) => line.includes('✔')).length;
    if (reported !== 2 * networks)
      throw new SkeinError('internal', `apply has reported ${reported} of ${2 * networks} steps`);
    const exported = await run('export');
    const exportFile = join(stack.dataDir, 'skein.yaml');
    writeFileSync(exportFile, exported.stdout);
    progress(`compare the export of ${exported.stdout.length.toLocaleString('en')} bytes`);
    const diffs: Sample[] = [];
    while (diffs.length < rounds) diffs.push((await run('diff', '-f', exportFile)).sample);
    const rows = (title: string, all: Measure[], skein: Sample[]): FigureRow[] =>
      rowsOf({ figure: title, title }, all, { skein, peer: [] });
    return {
      what: 'configuration',
      machine,
      networks,
      rulesOfNetwork,
      rows: [
        ...rows('diff', measuresOfDiff, diffs),
        ...rows('export', measures, [exported.sample]),
        ...rows(`apply of ${reported} steps`, measures, [applied.sample]),
      ],
    };
  });
}

function configurationOf(count: number): object {
  const rules = Array.from({ length: rulesOfNetwork }, (_, at) => ({
    from: `service=web-${at}`,
    to: `service=db-${at}`,
    ports: [5432, 8000 + at],
  }));
  const names = Array.from({ length: count }, (_, at) => `project-${at}`);
  return { networks: Object.fromEntries(names.map((name) => [name, { policy: 'deny', rules }])) };
}

/** Throws unless the command ends with 0. */
async function measure(stack: Stack, args: readonly string[], signal: AbortSignal) {
  const { dataDir, environment, options } = stack;
  const env = { ...environment, NODE_OPTIONS: `--require "${join(dataDir, 'peak.cjs')}"` };
  const startedAt = performance.now();
  const cpuBefore = cpuMs(process.pid).ended;
  const settings = { env, signal, maxBuffer: Infinity };
  const output = await promisify(execFile)(join(options.home, 'skein'), args, settings);
  const sample: Sample = {
    time: (performance.now() - startedAt) / 1_000,
    CPU: (cpuMs(process.pid).ended - cpuBefore) / 1_000,
    memory: Number(readFileSync(join(dataDir, 'peak'), 'utf8')) / 1_024,
  };
  return { ...output, sample };
}
