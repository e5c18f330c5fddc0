// Repeats the restarts that got no address because the agent or the cluster was away or the host
// was drained, and starts the containers that share the networks of those. The engine tries each
// start only once, and keeps the error with the container. Before Docker 29, a booting engine does
// not tell whose start it is. Those starts are refused, and repeated here one after the other (P16).

import { repeatedStartText } from '@skein/agent';
import { errorCodes } from '@skein/contracts';
import { elapsed, Mutex } from '@skein/basics';
import { EngineNotRunning } from '@skein/machine';
import type { Needs } from '../needs';
import type { RefusedStarts } from '../refused-starts';
import type { DownContainer } from '../runtime-plugin';
import type { ConnectToEngine } from './docker-ports';
import { EngineApi, type LastStart } from './engine-api';

export interface FailedStartsOptions extends Needs<'endpoints' | 'time' | 'logger'> {
  readonly connectToEngine: ConnectToEngine;
  readonly refused: RefusedStarts;
}

interface IdleContainer extends LastStart {
  readonly id: string;
}

const checkEveryMs = 2_000;
const checkBootingEveryMs = 250;
/** Without a manager, a start that has failed again is repeated only this often. */
const repeatAloneMs = 15_000;
/** The engine saves the error some time after the call has failed, which includes releasing the container's other addresses. */
const savedWithinMs = 30_000;
/** As many as the client has connections. */
const startsAtOnce = 4;
/** A container whose first start has failed is still `created`. */
const idleStates = ['created', 'exited'];

export class FailedStarts {
  down: readonly DownContainer[] = [];
  /** When a start last failed, by the container's id. */
  readonly #failedAtMs = new Map<string, number>();
  readonly #api: EngineApi;
  readonly #oneAtATime = new Mutex();
  /** Checks continue until one after this time has found nothing. */
  #dueUntil = 0;
  #state: 'new' | 'checking' | 'idle' | 'stopped' = 'new';

  constructor(private readonly options: FailedStartsOptions) {
    this.#api = new EngineApi(options.connectToEngine());
  }

  /** To be called when the cluster is reached. Starts may have failed before this agent ran. */
  start(): void {
    if (this.#state === 'new') void this.#checkWhileDue();
  }

  /** To be called when a call of the engine has failed. */
  expect(): void {
    this.options.refused.noteRefusal();
    this.#dueUntil = this.options.time.monotonicMs() + savedWithinMs;
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  /** To be called when a container of `down` may have been started or removed. */
  refresh(): void {
    if (this.down.length === 0) return;
    this.#dueUntil = Math.max(this.#dueUntil, this.options.time.monotonicMs());
    if (this.#state === 'idle') void this.#checkWhileDue();
  }

  stop(): Promise<void> {
    this.#state = 'stopped';
    return this.#api.close();
  }

  async #checkWhileDue(): Promise<void> {
    const { time } = this.options;
    this.#state = 'checking';
    while (this.#state === 'checking') {
      const beganAt = time.monotonicMs();
      // An engine that does not answer may be starting.
      const found = await this.#startFailed().catch((thrown: unknown) => thrown);
      const isBooting = found instanceof EngineNotRunning && found.isStarting;
      const isDone = found === 0;
      if (isDone && beganAt > this.#dueUntil && this.#state === 'checking') this.#state = 'idle';
      else await elapsed(time, isBooting ? checkBootingEveryMs : checkEveryMs);
    }
  }

  /** Returns the number of containers that it has tried to start, or that must wait. */
  async #startFailed(): Promise<number> {
    const { endpoints, refused } = this.options;
    const idle = await this.#idleContainers();
    refused.keepOnly(idle.filter(awaitsCluster).map(({ id }) => id));
    const down: DownContainer[] = [];
    let tried = 0;
    await inLanes(idle, async (container) => {
      const { id, name, status, error } = container;
      const failed: DownContainer = { name, state: 'failed', reason: error };
      if (!awaitsCluster(container)) {
        if (staysDown(container) || (this.#failedAtMs.has(id) && error !== '')) down.push(failed);
        return;
      }
      // Only the share tells whether the container has moved.
      const hasShare = endpoints.side.isShareKnown();
      const reason = error.includes(repeatedStartText)
        ? undefined
        : refused.obstacleOf(id, name, status === 'exited');
      if (reason !== undefined) return void down.push({ name, state: 'left', reason });
      tried += 1;
      const guests = idle.filter((guest) => awaitsContainer(guest, container));
      if (endpoints.cluster.isDrained) {
        for (const each of [container, ...guests]) down.push({ name: each.name, state: 'waiting' });
      } else if (hasShare && this.#isDue(id) && (await this.#start(container))) {
        for (const guest of guests)
          if (!(await this.#start(guest))) down.push({ ...failed, name: guest.name });
      } else down.push(failed);
    });
    this.down = down;
    if (down.length === 0) this.#failedAtMs.clear();
    return tried;
  }

  async #idleContainers(): Promise<IdleContainer[]> {
    const idle: IdleContainer[] = [];
    await inLanes(await this.#api.containers(), async ({ Id: id, State: state }) => {
      // A restart that has failed before this agent ran may not have ended yet.
      if (!idleStates.includes(state) && state !== 'restarting') return;
      const last = await this.#api.lastStart(id);
      if (last !== null) idle.push({ id, ...last });
    });
    return idle;
  }

  #isDue(id: string): boolean {
    const { endpoints, time } = this.options;
    const sinceFailureMs = time.monotonicMs() - (this.#failedAtMs.get(id) ?? -Infinity);
    return endpoints.cluster.untilOutageMs > 0 || sinceFailureMs >= repeatAloneMs;
  }

  async #start({ id, name: container, error }: IdleContainer): Promise<boolean> {
    const { refused, logger, time } = this.options;
    try {
      // Its user may have started and stopped it while other containers were started.
      if ((await this.#api.lastStart(id))?.error !== error) return false;
      const start = (): Promise<void> => this.#api.startContainer(id);
      if (error.includes(repeatedStartText)) await this.#oneAtATime.pass(start);
      else await start().then(() => refused.started(container));
      return true;
    } catch (thrown) {
      logger.failed('start a container', { container, fault: String(thrown) });
      this.#failedAtMs.set(id, time.monotonicMs());
      return false;
    }
  }
}

async function inLanes<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items.toReversed().values();
  const lane = async (): Promise<void> => {
    for (const item of left) await work(item);
  };
  await Promise.all(Array.from({ length: startsAtOnce }, lane));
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

/** Whether the restart of `guest` has failed because it shares the network of `owner`. */
export function awaitsContainer(guest: LastStart, owner: { id: string; name: string }): boolean {
  if (!isMeantToRun(guest) || guest.status !== 'exited') return false;
  // Older engines give the owner's id, and newer ones its name.
  const [, other] = /cannot join network.*container: (?:container )?(\S+)/.exec(guest.error) ?? [];
  return other === owner.id || other === owner.name;
}

function isMeantToRun({ status, restartPolicy }: LastStart): boolean {
  return idleStates.includes(status) && !['', 'no'].includes(restartPolicy);
}
