// Repeats the starts that got no address because the agent or the cluster was away or the host was
// drained, since a runtime tries each start only once. start-plan.ts decides which are repeated.
// Before Docker 29, a booting engine does not tell whose start it is. Those starts are refused, and
// repeated here too (P16).

import { elapsed } from '@skein/basics';
import { EngineNotRunning } from '@skein/machine';
import type { Needs } from '../../needs';
import type { Container } from '../container';
import { inLanes } from '../lanes';
import type { Runtime } from '../runtime';
import { asFailed, planStarts, type DownContainer } from './start-plan';
import { StartReports } from './start-reports';

export interface FailedStartsOptions extends Needs<'hostId' | 'endpoints' | 'time' | 'logger'> {
  readonly runtime: Pick<Runtime, 'failedStarts' | 'start'>;
}

const checkEveryMs = 2_000;
const checkBootingEveryMs = 250;
/** Without a manager, a start that has failed again is repeated only this often. */
const repeatAloneMs = 15_000;
/** Docker saves the error some time after the call has failed, when it has undone the start. */
const savedWithinMs = 30_000;

export class FailedStarts {
  down: readonly DownContainer[] = [];
  /** When a start last failed, by the container's id. */
  readonly #failedAtMs = new Map<string, number>();
  readonly #reports: StartReports;
  /** Checks continue until one after this time has found nothing. */
  #dueUntil = 0;
  #state: 'new' | 'checking' | 'idle' | 'stopped' = 'new';

  constructor(private readonly options: FailedStartsOptions) {
    this.#reports = new StartReports(options);
  }

  /** To be called when the cluster is reached. Starts may have failed before this agent ran. */
  start(): void {
    if (this.#state === 'new') void this.#checkWhileDue();
  }

  /** To be called when a call of the runtime has failed. */
  expect(): void {
    this.#dueUntil = this.options.time.monotonicMs() + savedWithinMs;
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  /** To be called when a container of `down` may have been started or removed. */
  refresh(): void {
    if (this.down.length === 0) return;
    this.#dueUntil = Math.max(this.#dueUntil, this.options.time.monotonicMs());
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  /** The share also changes after an outage, when the history can take the reports. */
  shareChanged(): void {
    this.#reports.send();
  }

  stop(): void {
    this.#state = 'stopped';
  }

  async #checkWhileDue(): Promise<void> {
    const { time } = this.options;
    this.#state = 'checking';
    while (this.#state === 'checking') {
      const beganAt = time.monotonicMs();
      // A runtime that does not answer may be starting.
      const outcome = await this.#startFailed().catch((thrown: unknown) => thrown);
      const isBooting = outcome instanceof EngineNotRunning && outcome.isStarting;
      const isDone = outcome === 'done' && beganAt > this.#dueUntil;
      if (isDone && this.#state === 'checking') this.#state = 'idle';
      else await elapsed(time, isBooting ? checkBootingEveryMs : checkEveryMs);
    }
  }

  async #startFailed(): Promise<'done' | 'waiting'> {
    const { runtime, endpoints } = this.options;
    const failed = await runtime.failedStarts();
    const { starts, down, isWaiting } = planStarts(failed, {
      isDrained: endpoints.cluster.isDrained,
      isDue: ({ id }) => this.#isDue(id),
      wasTried: ({ id }) => this.#failedAtMs.has(id),
    });
    const unstarted: [cause: Container, down: Container[]][] = [];
    await inLanes(starts, async ({ container, dependents }) => {
      if (!(await this.#start(container)))
        return void unstarted.push([container, [container, ...dependents]]);
      for (const dependent of dependents)
        if (!(await this.#start(dependent))) unstarted.push([container, [dependent]]);
    });
    // The error may be another one now.
    const failedNow = unstarted.length > 0 ? await runtime.failedStarts() : [];
    for (const [cause, all] of unstarted)
      down.push(...asFailed(failedNow.find(({ id }) => id === cause.id) ?? cause, all));
    this.down = down;
    if (down.length === 0) this.#failedAtMs.clear();
    return isWaiting ? 'waiting' : 'done';
  }

  #isDue(id: string): boolean {
    const { endpoints, time } = this.options;
    // Only the share tells whether the service has moved.
    if (!endpoints.side.isShareKnown()) return false;
    const sinceFailureMs = time.monotonicMs() - (this.#failedAtMs.get(id) ?? -Infinity);
    return endpoints.cluster.untilOutageMs > 0 || sinceFailureMs >= repeatAloneMs;
  }

  async #start(container: Container): Promise<boolean> {
    const { runtime, logger, time } = this.options;
    const { id, name, failedStart, pod } = container;
    try {
      const isStarted = await runtime.start(container);
      if (isStarted && pod === undefined && failedStart?.cause !== 'boot')
        this.#reports.started(name);
      return isStarted;
    } catch (thrown) {
      logger.failed('start a container', { container: name, fault: String(thrown) });
      this.#failedAtMs.set(id, time.monotonicMs());
      return false;
    }
  }
}
