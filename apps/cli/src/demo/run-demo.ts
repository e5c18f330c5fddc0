// Runs the demo: starts a temporary cluster, runs the steps with visible progress, prints a summary, and cleans up even if it is
// interrupted.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { commandName, stdout } from '@skein/machine';
import {
  demoPrefix,
  findProgram,
  keepLogs,
  LocalCluster,
  ownEtcd,
  runsDir,
} from '@skein/local-cluster';
import { portNotes } from '../local/port-notes';
import { pageLink, targetLines } from '../local/target-note';
import { createProgress, type Progress } from '../local/progress';
import {
  type DemoReport,
  machineReport,
  memoryReport,
  type StepReport,
  summaryLines,
} from './report';
import { Stage } from './stage';
import { demoSteps } from './story';

const hostCount = 3;

export interface DemoOptions {
  readonly home: string;
  readonly path: string;
  /** Exit after the last step instead of keeping the cluster running. */
  readonly once?: boolean;
  readonly json?: boolean;
  /** Leave the cluster running after the last step, even after a failure. `./skein down` stops it. */
  readonly keep?: boolean;
  /** `etcd`: on members of etcd instead of managers. */
  readonly store?: string | undefined;
}

/** Returns the exit code of the process: 0 if no step has failed. */
export async function runDemo(options: DemoOptions): Promise<number> {
  const started = performance.now();
  const name = `${demoPrefix}${process.pid}`;
  const interrupted = interruption();
  const progress = createProgress();
  let cluster: LocalCluster | null = null;
  let kept = false;
  const starting = startCluster(name, options, progress, interrupted.aborted);
  starting.catch(() => undefined);
  try {
    cluster = await Promise.race([starting, interrupted.signal]);
    const startMs = performance.now() - started;
    const ping = findProgram('ping', options.home, options.path);
    const stage = new Stage(cluster, ping, options.store);
    const steps = await Promise.race([runSteps(stage, progress), interrupted.signal]);
    const { processes } = await cluster.control.call('status', {});
    const report: DemoReport = {
      ok: steps.every((step) => step.outcome !== 'failed'),
      startMs,
      totalMs: performance.now() - started,
      steps,
      figures: stage.figures,
      memory: memoryReport(processes),
      machine: machineReport(),
    };
    if (options.json) stdout.line(JSON.stringify(report, null, 2));
    else stdout.line(`\n${summaryLines(report).join('\n')}`);
    if (!report.ok) {
      const logs = keepLogs(options.home, cluster.record.dataDir);
      progress.note(`logs of all processes: ${logs}`);
    }
    if (options.keep) {
      kept = true;
      cluster.detach();
      progress.note(
        `the cluster keeps running on ${cluster.url}; stop it with ${commandName(options.home)} down`,
      );
      printTarget(cluster, progress);
    } else if (!options.once && report.ok) {
      await stayUp(cluster, progress, interrupted.signal);
    }
    return report.ok ? 0 : 1;
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
    progress.note(`interrupted by ${error.signal}; cleaning up`);
    return 130;
  } finally {
    if (!kept) {
      cluster ??= await starting.catch(() => null);
      await cluster?.stop();
      rmSync(join(runsDir(options.home), name), { recursive: true, force: true });
    }
    interrupted.dispose();
  }
}

class Interrupted extends Error {
  constructor(readonly signal: string) {
    super(`interrupted by ${signal}`);
  }
}

/** Rejects at the first Ctrl-C or SIGTERM. Later signals are ignored during the cleanup. */
function interruption(): { signal: Promise<never>; aborted: AbortSignal; dispose(): void } {
  const controller = new AbortController();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const signal = new Promise<never>((_, reject) => {
    controller.signal.addEventListener('abort', () => reject(controller.signal.reason));
  });
  signal.catch(() => undefined);
  const interrupt = (name: NodeJS.Signals): void => controller.abort(new Interrupted(name));
  for (const name of signals) process.on(name, interrupt);
  const dispose = (): void => {
    for (const name of signals) process.off(name, interrupt);
  };
  return { signal, aborted: controller.signal, dispose };
}

async function startCluster(
  name: string,
  options: DemoOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<LocalCluster> {
  const { store } = options;
  const members = store === ownEtcd ? 'three members of etcd' : 'three managers';
  const task = progress.begin(`Start a cluster: NATS, ${members}, services, three hosts`);
  try {
    const cluster = await LocalCluster.start({
      home: options.home,
      name,
      path: options.path,
      hosts: hostCount,
      managers: 3,
      store,
      attached: !options.keep,
      ephemeral: !options.keep,
      restart: false,
      progress: (step) => task.detail(step),
      signal,
    });
    task.succeed(`gateway on ${cluster.url}; ${hostCount} hosts are up`);
    for (const note of portNotes(cluster.record)) progress.note(note);
    return cluster;
  } catch (error) {
    task.fail(SkeinError.from(error).message);
    throw error;
  }
}

async function runSteps(stage: Stage, progress: Progress): Promise<StepReport[]> {
  const reports: StepReport[] = [];
  let failed = false;
  for (const { id, title, needs = [], run } of demoSteps(stage.members)) {
    if (failed) {
      reports.push({ id, title, outcome: 'not reached', durationMs: 0 });
      continue;
    }
    const task = progress.begin(title);
    const began = performance.now();
    try {
      const lack = await stage.lackOf(needs);
      if (lack !== undefined) {
        const skipped = { observed: `skipped: ${lack}`, facts: { isSkipped: true } };
        reports.push({ id, title, outcome: 'skipped', durationMs: 0, ...skipped });
        task.skip(lack);
        continue;
      }
      const observation = await run(stage);
      const durationMs = performance.now() - began;
      reports.push({ id, title, outcome: 'held', durationMs, ...observation });
      task.succeed(observation.observed);
    } catch (error) {
      failed = true;
      const message = SkeinError.from(error).message;
      const durationMs = performance.now() - began;
      reports.push({ id, title, outcome: 'failed', durationMs, error: message });
      task.fail(message);
    }
  }
  return reports;
}

async function stayUp(
  cluster: LocalCluster,
  progress: Progress,
  ended: Promise<never>,
): Promise<void> {
  progress.note(`the cluster keeps running on ${cluster.url}; stop it with Ctrl-C`);
  progress.note(`dashboard: ${pageLink(cluster)}`);
  progress.note('try in another terminal:');
  printTarget(cluster, progress);
  for (const command of ['network list', 'cluster status', 'host list'])
    progress.note(`  ${commandName()} ${command}`);
  const tick = setInterval(() => undefined, 60_000);
  await ended.finally(() => clearInterval(tick));
}

function printTarget(cluster: LocalCluster, progress: Progress): void {
  for (const line of targetLines(cluster)) progress.note(`  ${line}`);
}
