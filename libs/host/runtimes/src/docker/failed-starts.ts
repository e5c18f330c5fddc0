// Starts containers with a restart policy that got no address because the agent or the cluster was
// away or the host was drained, and then those that have waited for them. The engine tries such a
// start only once. It keeps the error with the container, so the agent needs no list of its own.

import { errorCodes } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { elapsed, type Time } from '@skein/basics';
import type { ConnectToEngine } from './docker-ports';
import { EngineApi, type ContainerSummary, type LastStart } from './engine-api';

export interface FailedStartsOptions {
  readonly connectToEngine: ConnectToEngine;
  readonly isClusterUp: () => boolean;
  /** Whether the host can start this container without a manager. */
  readonly keepsAddressOf: (name: string) => boolean;
  readonly isDrained: () => boolean;
  readonly time: Time;
  readonly logger: Logger;
}

const checkEveryMs = 2_000;
/** Without a manager, a start that has failed again is repeated only this often. */
const repeatAloneMs = 15_000;
/** The engine saves the error some time after the call has failed, which includes releasing the container's other addresses. */
const savedWithinMs = 30_000;
/** As many as the client has connections. */
const startsAtOnce = 4;
/** A container whose first start has failed is still `created`. */
const idleStates = ['created', 'exited'];

export class FailedStarts {
  /** The names of the containers that the last check has left alone, since the host is drained. */
  waiting: readonly string[] = [];
  /** The errors of the other containers that are down for lack of a network, by their names. */
  failed: ReadonlyMap<string, string> = new Map();
  /** When a start last failed, by the container's id. */
  readonly #failedAtMs = new Map<string, number>();
  readonly #options: FailedStartsOptions;
  readonly #api: EngineApi;
  /** Containers that it has started. They stay here until a whole check has looked for those that depend on them. */
  readonly #started = new Set<ContainerSummary>();
  /** Checks continue until one after this time has found nothing. */
  #dueUntil = 0;
  #state: 'new' | 'checking' | 'idle' | 'stopped' = 'new';

  constructor(options: FailedStartsOptions) {
    this.#options = options;
    this.#api = new EngineApi(options.connectToEngine());
  }

  /** To be called when the cluster is reached. Starts may have failed before this agent ran. */
  start(): void {
    if (this.#state === 'new') void this.#checkWhileDue();
  }

  /** To be called when a call of the engine has failed. */
  expect(): void {
    this.#dueUntil = this.#options.time.monotonicMs() + savedWithinMs;
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  /** To be called when a container of `failed` may have been started or removed. */
  refresh(): void {
    if (this.failed.size === 0) return;
    this.#dueUntil = Math.max(this.#dueUntil, this.#options.time.monotonicMs());
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  stop(): Promise<void> {
    this.#state = 'stopped';
    return this.#api.close();
  }

  async #checkWhileDue(): Promise<void> {
    const { time } = this.#options;
    this.#state = 'checking';
    while (this.#state === 'checking') {
      const beganAt = time.monotonicMs();
      // An engine that does not answer may be starting.
      const found = await this.#startFailed().catch(() => undefined);
      const isDone = found === 0 && this.#started.size === 0;
      if (isDone && beganAt > this.#dueUntil && this.#state === 'checking') this.#state = 'idle';
      else await elapsed(time, checkEveryMs);
    }
  }

  /** Returns the number of containers that it has tried to start, or that must wait. */
  async #startFailed(): Promise<number> {
    const needed = [...this.#started];
    const all = await this.#api.containers();
    // A restart that has failed before this agent ran may not have ended yet.
    const idle = all.filter(({ State }) => idleStates.includes(State) || State === 'restarting');
    const failed = new Map<string, string>();
    const waiting: string[] = [];
    let tried = 0;
    const lane = async (): Promise<void> => {
      for (let next = idle.pop(); next !== undefined; next = idle.pop()) {
        const container = next;
        const last = await this.#api.lastStart(container.Id);
        if (last === null) continue;
        const isDependent = needed.some((each) => awaitsContainer(container, last, each, all));
        if (!isDependent && !awaitsCluster(last)) {
          if (staysDown(last)) failed.set(last.name, last.error);
          continue;
        }
        tried += 1;
        if (this.#options.isDrained()) waiting.push(last.name);
        else {
          const mayStart = isDependent || this.#maySucceed(container, last);
          if (!mayStart || !(await this.#start(container, last.name)))
            failed.set(last.name, last.error);
        }
      }
    };
    await Promise.all(Array.from({ length: startsAtOnce }, lane));
    this.waiting = waiting;
    this.failed = failed;
    if (tried === 0) this.#failedAtMs.clear();
    for (const each of needed) this.#started.delete(each);
    return tried;
  }

  #maySucceed({ Id }: ContainerSummary, { name }: LastStart): boolean {
    const { isClusterUp, keepsAddressOf, time } = this.#options;
    const sinceFailureMs = time.monotonicMs() - (this.#failedAtMs.get(Id) ?? -Infinity);
    return isClusterUp() || (keepsAddressOf(name) && sinceFailureMs >= repeatAloneMs);
  }

  async #start(summary: ContainerSummary, container: string): Promise<boolean> {
    const { logger, time } = this.#options;
    try {
      await this.#api.startContainer(summary.Id);
      this.#started.add(summary);
      logger.info({ container }, 'started a container that had waited for the cluster');
      return true;
    } catch (thrown) {
      logger.warn({ container, fault: String(thrown) }, 'failed to start a container');
      this.#failedAtMs.set(summary.Id, time.monotonicMs());
      return false;
    }
  }
}

/** The host is down for a moment when the cluster returns. */
export const passingCodes: ReadonlySet<string> = new Set([
  ...Object.entries(errorCodes).flatMap(([code, { retryable }]) => (retryable ? code : [])),
  ...['deadline_exceeded', 'unknown_outcome', 'host_not_up', 'host_draining'],
]);

const agentWasAway = /plugin "skein" not found|\bskein\.sock\b|repeated a call with an empty body/;

/** The engine's error contains the plugin's, which begins with its code. */
const codeIn = (error: string): string => /\bremote: ([a-z_]+): /.exec(error)?.[1] ?? '';

export function awaitsCluster(last: LastStart): boolean {
  if (!isMeantToRun(last)) return false;
  const { error } = last;
  return agentWasAway.test(error) || passingCodes.has(codeIn(error));
}

/**
 * A container that has run, and that Skein has refused for a reason that an operator must remove.
 */
function staysDown(last: LastStart): boolean {
  return isMeantToRun(last) && last.status === 'exited' && codeIn(last.error) in errorCodes;
}

/** Whether the container does not run only because `needed` did not. `all` are the engine's containers now. */
export function awaitsContainer(
  container: ContainerSummary,
  last: LastStart,
  needed: ContainerSummary,
  all: readonly ContainerSummary[],
): boolean {
  if (!isMeantToRun(last)) return false;
  if (last.error.includes('cannot join network')) {
    // Older engines give the id of the container whose network it shares, and newer ones its name.
    const names = [needed.Id, ...(needed.Names ?? []).map((name) => name.slice(1))];
    const [, other = ''] = /container: (?:container )?(\S+)/.exec(last.error) ?? [];
    return names.includes(other);
  }
  // Compose creates all containers first, and does not try to start those whose dependencies have failed. Its label lists them as
  // `SERVICE:CONDITION:RESTART`, and includes the service of `network_mode`.
  if (last.status !== 'created' || last.error !== '') return false;
  const isOfService = ({ Labels }: ContainerSummary, service: string | undefined): boolean =>
    Labels['com.docker.compose.project'] === container.Labels['com.docker.compose.project'] &&
    Labels['com.docker.compose.service'] === service;
  const dependencies = (container.Labels['com.docker.compose.depends_on'] ?? '')
    .split(',')
    .map((dependency) => dependency.split(':'));
  return (
    dependencies.some(([service]) => isOfService(needed, service)) &&
    dependencies.every(
      ([service, condition]) =>
        condition === 'service_started' &&
        all.some((each) => each.State === 'running' && isOfService(each, service)),
    )
  );
}

function isMeantToRun({ status, restartPolicy }: LastStart): boolean {
  return idleStates.includes(status) && !['', 'no'].includes(restartPolicy);
}
