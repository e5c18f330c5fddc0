// `bench resync`: measures how long a restarted agent needs from its registration (or from the arrival of its share, if that is earlier)
// until the whole share is programmed: with an empty kernel, as after a reboot, and with all rows still there, as after a crash of the
// agent.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import type { BenchRun } from '../bench-run';
import { costRow } from '../addresses/address-bench';
import type { StackReport } from '../addresses/bench-addresses';
import { rowsOf, type Measure, type Sample } from '../figure';
import { withStack } from '../stack/bench-stack';
import { addTimes, ProcessClock, timesBetween } from '../stack/process-times';

export interface ResyncBenchOptions extends BenchRun {
  readonly rounds: number;
  readonly endpoints: number;
}

interface Situation {
  readonly figure: string;
  readonly title: string;
  /** Deletes the network from the kernel before the agent restarts. */
  readonly isEmpty: boolean;
}

const hosts = 2;
const agent = 'agent-h1';
const batchSize = 256;
const goalMs = 500;
const timeoutMs = 60_000;
const network = 'bench';

export async function benchResync(options: ResyncBenchOptions): Promise<StackReport> {
  const { endpoints, progress } = options;
  const situations: Situation[] = [
    { figure: 'empty', title: `${count(endpoints)} endpoints, empty kernel`, isEmpty: true },
    { figure: 'kept', title: `${count(endpoints)} endpoints, rows still there`, isEmpty: false },
  ];
  return withStack({ ...options, hosts }, async (stack, machine, signal) => {
    const vni = await fill(stack, endpoints, progress, signal);
    const samples = new Map<string, Sample[]>();
    const costs = new Map<string, Record<string, number>>();
    for (let round = 1; round <= options.rounds; round += 1) {
      for (const { figure, title, isEmpty } of situations) {
        signal.throwIfAborted();
        const { sample, ms } = await resync(stack, `sk-h1-${vni}`, isEmpty);
        samples.set(figure, [...(samples.get(figure) ?? []), sample]);
        costs.set(figure, addTimes(costs.get(figure) ?? {}, ms));
        progress(`${title}, round ${round}: ${sample[measured]} ms`);
      }
    }
    const rows = situations.flatMap(({ figure, title }) =>
      rowsOf({ figure, title }, measures, { skein: samples.get(figure) ?? [], peer: [] }),
    );
    return {
      what: 'resync',
      machine,
      hosts,
      store: null,
      rows,
      costs: situations.map(({ figure, title }) =>
        costRow(figure, title, costs.get(figure) ?? {}, options.rounds),
      ),
      failures: 0,
      missed: rows.filter(({ met }) => met === false).length,
    };
  });
}

const measured = 'back to programmed';
const within = 'of that in the agent';
const measures: readonly Measure[] = [
  { name: measured, unit: 'ms', goal: { of: 'value', atMost: goalMs } },
  { name: within, unit: 'ms' },
];

/** Attaches one endpoint on h1 and all others on h2. Returns the network's VNI. */
async function fill(
  stack: Stack,
  endpoints: number,
  progress: (text: string) => void,
  signal: AbortSignal,
): Promise<number> {
  const subnets = [{ cidr: '10.64.0.0/12' }];
  const made = (await stack.ask('POST', '/v1/networks', { name: network, subnets })) as {
    vni: number;
  };
  const path = `/v1/networks/${network}/endpoints:batch?wait=30000`;
  await stack.ask('POST', path, { endpoints: [{ host: 'h1' }] });
  for (let left = endpoints - 1; left > 0; left -= batchSize) {
    signal.throwIfAborted();
    const size = Math.min(left, batchSize);
    await stack.ask('POST', path, {
      endpoints: Array.from({ length: size }, () => ({ host: 'h2' })),
    });
  }
  progress(`${count(endpoints)} endpoints attached`);
  return made.vni;
}

async function resync(
  stack: Stack,
  netns: string,
  isEmpty: boolean,
): Promise<{ sample: Sample; ms: Record<string, number> }> {
  const { control, record } = stack.cluster;
  const log = join(record.dataDir, 'logs', `${agent}.log`);
  await control.call('stop', { process: agent });
  if (isEmpty) {
    const argv = ['ip', 'netns', 'delete', netns];
    const removed = await control.call('run', { netns: 'host-h1', argv });
    if (removed.code !== 0) throw new SkeinError('internal', removed.stderr);
  }
  const from = readFileSync(log, 'utf8').length;
  // The agent is a new process, so all of its processor time counts.
  const before = { ...(await ProcessClock.of(stack.cluster)).read(), [agent]: 0 };
  await control.call('start', { process: agent });
  const sample = await programmedAgain(log, from);
  const after = (await ProcessClock.of(stack.cluster)).read();
  return { sample, ms: { ...timesBetween(before, after) } };
}

/** Reads from the agent's log when it was registered and when its share was programmed. */
export async function programmedAgain(log: string, from: number): Promise<Sample> {
  const until = performance.now() + timeoutMs;
  while (performance.now() < until) {
    const lines = readFileSync(log, 'utf8').slice(from).split('\n').slice(0, -1).map(parsed);
    const registered = lines.find(({ msg }) => msg === 'registered');
    const programmed = lines.find(({ msg }) => msg === 'programmed the full share');
    if (registered !== undefined && programmed !== undefined) {
      const { tookMs = 0 } = programmed;
      const end = Date.parse(programmed.time);
      const sinceRegistered = end - Date.parse(registered.time);
      return { [measured]: Math.max(tookMs, sinceRegistered), [within]: tookMs };
    }
    await delay(50);
  }
  throw new SkeinError('deadline_exceeded', `${agent} did not program its share in time`);
}

interface LogLine {
  readonly time: string;
  readonly msg: string;
  readonly tookMs?: number;
}

function parsed(line: string): LogLine {
  try {
    return JSON.parse(line) as LogLine;
  } catch {
    return { time: '', msg: '' };
  }
}

function count(value: number): string {
  return value.toLocaleString('en');
}
