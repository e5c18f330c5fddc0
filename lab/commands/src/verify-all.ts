// skein verify all: runs the long trials one after the other, also after one has failed, and prints a table. It leaves out those that
// have passed with the same content, so an interrupted run can be continued.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { counted, type Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { provided } from './provided';
import { contentOf, remember, resultOf, type TrialResult } from './trial-record';
import { chosenTrials, type Trial, type TrialChoices } from './trials';
import { mark, runProof, type ProofOptions, type ProofRun } from './verify-run';

type Outcome = Pick<TrialResult, 'result' | 'detail'>;

interface Report {
  readonly passed: boolean;
  readonly trials: readonly TrialResult[];
}

export function verifyAll(options: Omit<ProofOptions, 'seconds'> & TrialChoices): Promise<void> {
  const chosen = chosenTrials(options);
  const all = (run: ProofRun): Promise<Report> => runAll(chosen, run, options.again === true);
  return runProof('trials', { ...options, seconds: 0 }, all, reportText);
}

async function runAll(chosen: readonly Trial[], run: ProofRun, again: boolean): Promise<Report> {
  const trials: TrialResult[] = [];
  for (const [at, trial] of chosen.entries()) {
    const { name } = trial;
    const command = `./skein ${trial.command}`;
    run.step(`trial ${at + 1} of ${chosen.length}, ${name}: ${command}`);
    const content = contentOf(run.home);
    if (content === undefined)
      run.detail('the clone has changes that are not committed, so no result is remembered');
    const earlier = resultOf(trial, content);
    if (earlier?.result === 'passed' && !again) {
      run.detail('it has passed with the same programs; --again repeats it');
      trials.push(earlier);
      continue;
    }
    const startedAt = performance.now();
    const outcome = await runTrial(trial, run).catch((thrown: unknown): Outcome => ({
      result: 'failed',
      detail: SkeinError.from(thrown).message,
    }));
    run.signal.throwIfAborted();
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    const result = { name, command, seconds, ...outcome };
    trials.push(result);
    remember(run.home, trial, content, result);
  }
  const has = (wanted: Outcome['result']): boolean =>
    trials.some(({ result }) => result === wanted);
  return { passed: has('passed') && !has('failed'), trials };
}

async function runTrial(trial: Trial, { home, signal }: ProofRun): Promise<Outcome> {
  const lacking = (await trial.lacking?.(signal)) ?? [];
  if (lacking.length > 0) return { result: 'not run', detail: `lacking: ${lacking.join(', ')}` };
  for (const name of trial.downloads ?? []) await provided(name, home);
  signal.throwIfAborted();
  // A group of its own, so that all its processes get one interrupt, however this command is canceled.
  const child = spawn(join(home, 'skein'), trial.command.split(' '), {
    cwd: home,
    env: { ...process.env, ...trial.env },
    stdio: ['ignore', 'pipe', 'inherit'],
    detached: true,
  });
  const interrupt = (): void => void process.kill(-Number(child.pid), 'SIGINT');
  signal.addEventListener('abort', interrupt);
  child.once('exit', () => signal.removeEventListener('abort', interrupt));
  let detail = 'see its error above';
  createInterface(child.stdout).on('line', (line) => {
    stderr.line(line);
    if (line !== '') detail = line.replace(/^[✔✘] /, '');
  });
  const [code] = await once(child, 'close');
  return { result: code === 0 ? 'passed' : 'failed', detail };
}

function reportText(out: Output, { passed, trials }: Report): string {
  const rows = trials.map(({ name, result, seconds, detail }) => [
    name,
    result,
    `${seconds} s`,
    detail,
  ]);
  const totals = (['passed', 'failed', 'not run'] as const).map(
    (wanted) => `${trials.filter(({ result }) => result === wanted).length} ${wanted}`,
  );
  const minutes = Math.ceil(trials.reduce((sum, { seconds }) => sum + seconds, 0) / 60);
  const table = out.table(['trial', 'result', 'took', 'detail'], rows, 'no trial is selected');
  return `${table}\n\n${mark(passed)} ${totals.join(', ')}, in ${counted(minutes, 'minute')}`;
}
