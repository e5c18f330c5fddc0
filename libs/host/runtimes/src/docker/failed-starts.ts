// Starts containers with a restart policy that got no address because the cluster was away. The engine tries such a start only once.
// It keeps the error with the container, so the agent needs no list of its own.

import { errorCodes } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { elapsed, type Time } from '@skein/basics';
import { EngineApi, type LastStart } from './engine-api';

export interface FailedStartsOptions {
  readonly socket: string;
  readonly isClusterUp: () => boolean;
  readonly time: Time;
  readonly logger: Logger;
}

const checkEveryMs = 2_000;
/** The engine saves the error some time after the call has failed, which includes releasing the container's other addresses. */
const savedWithinMs = 30_000;
/** As many as the client has connections. */
const startsAtOnce = 4;

export class FailedStarts {
  readonly #options: FailedStartsOptions;
  readonly #api: EngineApi;
  /** Checks continue until one after this time has found nothing. */
  #dueUntil = 0;
  #state: 'new' | 'checking' | 'idle' | 'stopped' = 'new';

  constructor(options: FailedStartsOptions) {
    this.#options = options;
    this.#api = new EngineApi(options.socket);
  }

  /** To be called when the cluster is reached. Starts may have failed before this agent ran. */
  start(): void {
    if (this.#state === 'new') void this.#checkWhileDue();
  }

  /** To be called when a call of the engine has failed with this code. */
  expect(code: string): void {
    if (!passingCodes.has(code)) return;
    this.#dueUntil = this.#options.time.monotonicMs() + savedWithinMs;
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  stop(): Promise<void> {
    this.#state = 'stopped';
    return this.#api.close();
  }

  async #checkWhileDue(): Promise<void> {
    const { isClusterUp, time } = this.#options;
    this.#state = 'checking';
    while (this.#state === 'checking') {
      const beganAt = time.monotonicMs();
      // An engine that does not answer may be starting.
      const found = isClusterUp() ? await this.#startFailed().catch(() => undefined) : undefined;
      if (found === 0 && beganAt > this.#dueUntil && this.#state === 'checking')
        this.#state = 'idle';
      else await elapsed(time, checkEveryMs);
    }
  }

  /** Returns the number of containers that it has tried to start. */
  async #startFailed(): Promise<number> {
    const waiting = (await this.#api.containers()).filter(({ State }) => State === 'exited');
    let tried = 0;
    const lane = async (): Promise<void> => {
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
        const last = await this.#api.lastStart(next.Id);
        if (last === null || !awaitsCluster(last)) continue;
        tried += 1;
        await this.#start(next.Id, last.name);
      }
    };
    await Promise.all(Array.from({ length: startsAtOnce }, lane));
    return tried;
  }

  async #start(id: string, container: string): Promise<void> {
    const { logger } = this.#options;
    try {
      await this.#api.startContainer(id);
      logger.info({ container }, 'started a container that had waited for the cluster');
    } catch (thrown) {
      logger.warn({ container, fault: String(thrown) }, 'failed to start a container');
    }
  }
}

/** The host is down for a moment when the cluster returns. */
export const passingCodes: ReadonlySet<string> = new Set([
  ...Object.entries(errorCodes).flatMap(([code, { retryable }]) => (retryable ? code : [])),
  ...['deadline_exceeded', 'unknown_outcome', 'host_not_up'],
]);

/** The engine's error contains the plugin's, which begins with its code. Otherwise the agent itself was away. */
export function awaitsCluster({ status, error, restartPolicy }: LastStart): boolean {
  if (status !== 'exited' || ['', 'no'].includes(restartPolicy)) return false;
  const code = /\bremote: ([a-z_]+): /.exec(error)?.[1];
  return code === undefined
    ? /plugin "skein" not found|\bskein\.sock\b/.test(error)
    : passingCodes.has(code);
}
