// Runs the README's first commands as a newcomer does: in a fresh clone, on a minimal Debian that
// has only git and Node. fresh-machine.sh makes such a machine.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import { runCheck, type CheckReport } from './check-report';
import { execute, succeeded, type Outcome } from './execute';
import { demandMachine, provided, system, type Distribution, type RunOptions } from './systems';

interface Machine {
  readonly distribution: Distribution;
  /** `container` is root without namespaces, as in an unprivileged container. */
  readonly rights: 'root' | 'user' | 'container';
  readonly commands: readonly Command[];
}

const commandLines = { demo: 'demo --once', test: 'test', 'test-all': 'test --all' };
type Command = keyof typeof commandLines;

const machines: readonly Machine[] = [
  { distribution: 'debian-12', rights: 'root', commands: ['demo'] },
  { distribution: 'debian-12', rights: 'user', commands: ['demo', 'test-all'] },
  { distribution: 'debian-13', rights: 'root', commands: ['demo'] },
  { distribution: 'debian-13', rights: 'user', commands: ['demo', 'test'] },
  { distribution: 'debian-13', rights: 'container', commands: ['demo', 'test'] },
];

const nameOf = ({ distribution, rights }: Machine): string => `${distribution}/${rights}`;

/** Each name selects a machine or a command. Without a name of its kind, all are selected. */
export const freshNames: readonly string[] = [
  ...machines.map(nameOf),
  ...Object.keys(commandLines),
];

/** The README promises this. */
const maxMemoryMib = 3_072;
/** This limit only ends a command that hangs. */
const timeoutMs = 7_200_000;

export interface FreshCheck extends CheckReport {
  readonly machine: string;
  /** The memory of all processes together. Shared pages count once. */
  readonly peakMib: number;
}

export interface FreshReport {
  readonly passed: boolean;
  readonly checks: readonly FreshCheck[];
}

export async function runFresh(options: RunOptions): Promise<FreshReport> {
  const { only = freshNames, signal } = options;
  await demandMachine('fresh', ['git'], signal);
  const checks: FreshCheck[] = [];
  const isChosen = (name: string, kind: readonly string[]): boolean =>
    only.includes(name) || !kind.some((other) => only.includes(other));
  for (const machine of machines) {
    if (!isChosen(nameOf(machine), machines.map(nameOf))) continue;
    const commands = machine.commands.filter((name) => isChosen(name, Object.keys(commandLines)));
    if (commands.length > 0) checks.push(...(await tryMachine({ ...machine, commands }, options)));
  }
  return { passed: checks.every(({ passed }) => passed), checks };
}

async function tryMachine(machine: Machine, options: RunOptions): Promise<FreshCheck[]> {
  const { home, signal, step, detail } = options;
  const minimal = await system('minimal', machine.distribution, options);
  const node = join(await provided('node-26', options), '..', '..');
  const work = mkdtempSync(join(tmpdir(), 'skein-fresh-'));
  const root = join(work, 'root');
  const script = join(home, 'lab/application/fresh-machine.sh');
  const call = (verb: string, ...args: string[]): Promise<Outcome> =>
    execute([script, verb, root, machine.rights, ...args], { signal, timeoutMs });
  try {
    succeeded(await call('make', minimal, node));
    const checks: FreshCheck[] = [];
    for (const command of machine.commands) {
      step(`${nameOf(machine)}: ./skein ${commandLines[command]}`);
      const check = await runCheck(command, async () => {
        const outcome = await call('run', './skein', ...commandLines[command].split(' '));
        const text = command === 'demo' ? checkDemo(machine, outcome) : checkTests(outcome);
        if (peakMibOf(root) > maxMemoryMib)
          throw new Error(`${text}, but with more than ${maxMemoryMib} MiB`);
        return text;
      });
      signal.throwIfAborted();
      detail(check.text);
      checks.push({ ...check, machine: nameOf(machine), peakMib: peakMibOf(root) });
    }
    return checks;
  } finally {
    rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  }
}

function peakMibOf(root: string): number {
  const samplesKib = readOwnFile(join(root, 'memory-kib')).split('\n').map(Number);
  return Math.round(Math.max(...samplesKib) / 1_024);
}

function checkDemo({ rights }: Machine, outcome: Outcome): string {
  const { code, stderr } = outcome;
  if (rights === 'container') {
    if (code === 2 && /^error: .*docker compose up.*$/.test(stderr))
      return 'says what to run instead';
    throw new Error(`expected one line that says what to run instead: ${stderr}`);
  }
  const [summary = ''] = succeeded(outcome).split('\n');
  const hasSkipped = stderr.split('\n').some((line) => line.startsWith('– '));
  if (hasSkipped) throw new Error(`${summary}\n${stderr}`);
  return summary;
}

function checkTests({ code, stdout, stderr }: Outcome): string {
  const summary = stdout.split('\n').at(-1) ?? '';
  if (code !== 0) throw new Error(`${summary}\n${stdout || stderr}`);
  return summary;
}
