// Notices the changes of a running container for which Podman sends no event. It has none for the
// beginning of a stop, so a request waits for that state. And `healthcheck_events = false` turns
// off those of health checks, so a container is inspected when the event of its check is overdue.

import { elapsed, type Time } from '@skein/basics';
import { isAlive, type Health, type ListedContainer } from '../containers/container';
import type { PodmanContainer } from './podman-container';

export interface SilentChangesOptions {
  /** Resolves when the container is stopping. */
  readonly untilStopping: (id: string, intervalMs: number, signal: AbortSignal) => Promise<void>;
  readonly onChange: (containerId: string) => void;
  readonly time: Time;
}

interface Watched {
  readonly health: Health | undefined;
  readonly checkIntervalMs: number;
  /** Present while a request waits for its stop. */
  waiting: AbortController | undefined;
  cancelTimer?: (() => void) | undefined;
}

const leastLookMs = 500;
/** Podman looks less often if it has many containers, to keep its time for that below a few percent. */
const lookMsPerContainer = 25;
/** The event of a check comes when the check has ended. */
const checkDelayMs = 1_000;
const retryMs = 1_000;

export class SilentChanges {
  readonly #watched = new Map<string, Watched>();

  constructor(private readonly options: SilentChangesOptions) {}

  /** Takes each inspection of a container on a Skein network. `count`: how many of those exist. */
  watch(container: PodmanContainer, count: number): void {
    const { id, state, health, checkIntervalMs } = container;
    if (!isAlive(container)) return this.forget(id);
    const before = this.#watched.get(id);
    before?.cancelTimer?.();
    const watched = { health, checkIntervalMs, waiting: before?.waiting };
    this.#watched.set(id, watched);
    this.#expectCheck(id, watched);
    if (state !== 'running' || watched.waiting !== undefined) return;
    watched.waiting = new AbortController();
    void this.#awaitStop(id, Math.max(leastLookMs, count * lookMsPerContainer), watched.waiting);
  }

  /** Takes the event of a check, which Podman sends after each. Returns whether it is a change. */
  isNewHealth(id: string, health: string | undefined): boolean {
    const watched = this.#watched.get(id);
    if (watched === undefined) return false;
    this.#expectCheck(id, watched);
    return health !== watched.health;
  }

  forget(id: string): void {
    const watched = this.#watched.get(id);
    watched?.waiting?.abort();
    watched?.cancelTimer?.();
    this.#watched.delete(id);
  }

  /** Runs a list of all containers, and forgets those that it shows to have ended. */
  async prunedBy(list: () => Promise<ListedContainer[]>): Promise<ListedContainer[]> {
    // A container that is inspected meanwhile may have started since the list began.
    const before = new Map(this.#watched);
    const containers = await list();
    for (const { id } of containers.filter(isAlive)) before.delete(id);
    for (const [id, watched] of before) if (this.#watched.get(id) === watched) this.forget(id);
    return containers;
  }

  forgetAll(): void {
    for (const id of this.#watched.keys()) this.forget(id);
  }

  #expectCheck(id: string, watched: Watched): void {
    const { time, onChange } = this.options;
    watched.cancelTimer?.();
    if (watched.health === undefined || watched.checkIntervalMs <= 0) return;
    const overdueMs = Math.min(watched.checkIntervalMs, 2 ** 30) + checkDelayMs;
    watched.cancelTimer = time.after(overdueMs, () => onChange(id));
  }

  /** The inspection that follows its end begins the next wait, also after an error. */
  async #awaitStop(id: string, intervalMs: number, waiting: AbortController): Promise<void> {
    const { untilStopping, onChange, time } = this.options;
    const { signal } = waiting;
    await untilStopping(id, intervalMs, signal).catch(async () => {
      if (!signal.aborted) await elapsed(time, retryMs);
    });
    const watched = this.#watched.get(id);
    if (watched?.waiting !== waiting) return;
    watched.waiting = undefined;
    onChange(id);
  }
}
