// The thread that routes containers while Docker starts them. Docker calls no plugin after it has
// added its own default route, so that route must be replaced in the time that Docker needs to
// start the program. The agent's own thread may be busy for longer than that.

import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { succeeds } from '@skein/basics';
import { SystemBridgeLinks, type WatchedSandbox } from './bridge-links';
import type { Routed, StartingSandbox } from './start-router';

interface Start {
  sandbox: StartingSandbox;
  watch?: WatchedSandbox | undefined;
  timer?: NodeJS.Timeout;
  readonly seenAtMs: number;
}

/** Before Docker 28, a sandbox appears after the last call to the plugin, and without an event. */
const lookEveryMs = 5;
/** A start that takes longer than `slowStartMs` is looked at less often. */
const slowStartMs = 60_000;
const slowLookEveryMs = 1_000;

/** As `Nice=` in skein-agent.service. On Linux, each thread has a priority of its own. */
const priority = -10;

// Without the right to raise it, the thread keeps the agent's priority.
succeeds(() => setPriority(priority));

const links = new SystemBridgeLinks(workerData as string | undefined);
const loading = links.load();
/** By Docker's key of the sandbox. */
const starts = new Map<string, Start>();

function follow(sandboxes: readonly StartingSandbox[]): void {
  for (const [key, start] of starts) {
    if (sandboxes.some((sandbox) => sandbox.key === key && sandbox.device === start.sandbox.device))
      continue;
    starts.delete(key);
    clearTimeout(start.timer);
    start.watch?.close();
  }
  for (const sandbox of sandboxes) {
    const known = starts.get(sandbox.key);
    if (JSON.stringify(known?.sandbox) === JSON.stringify(sandbox)) continue;
    const start = Object.assign(known ?? { seenAtMs: performance.now() }, { sandbox });
    starts.set(sandbox.key, start);
    visit(start);
  }
}

function visit(start: Start): void {
  const { key, exits } = start.sandbox;
  clearTimeout(start.timer);
  try {
    start.watch ??= links.watchSandbox(start.sandbox, () => {
      if (starts.get(key) === start && start.watch?.takeChanges()) visit(start);
    });
    const mapped = start.watch?.routeStarting(exits);
    if (mapped !== undefined) return parentPort?.postMessage({ key, mapped } satisfies Routed);
  } catch {
    // If the fault lasts until the container has started, the agent's own thread logs it.
  }
  const isSlow = performance.now() - start.seenAtMs > slowStartMs;
  start.timer = setTimeout(visit, isSlow ? slowLookEveryMs : lookEveryMs, start);
}

parentPort?.on('message', (sandboxes: readonly StartingSandbox[] | null) => {
  void loading.then(() => {
    follow(sandboxes ?? []);
    if (sandboxes === null) parentPort?.close();
    else parentPort?.postMessage(null);
  });
});
