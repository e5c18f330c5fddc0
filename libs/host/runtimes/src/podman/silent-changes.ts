// Notices the changes of a running container for which Podman sends no event. It has none for the
// beginning of a stop, and in release 5.4 no request can wait for one. So the replicas are listed
// regularly, since their clients should go to another one. And `healthcheck_events = false` turns
// off the events of health checks, so a container is inspected when such an event is overdue.

import type { Time } from '@skein/basics';
import { isAlive, type Health, type ListedContainer } from '../containers/container';
import type { PodmanContainer } from './podman-container';

export interface SilentChangesOptions {
  readonly isReplica: (endpointId: string) => boolean;
  /** Returns those of these containers that have got their stop signal. */
  readonly findStopping: (containerIds: readonly string[]) => Promise<string[]>;
  readonly onChange: (containerId: string) => void;
  readonly time: Time;
}

interface Watched {
  readonly isRunning: boolean;
  /** Those of its network namespace. */
  readonly endpointIds: readonly string[];
  readonly health: Health | undefined;
  readonly checkIntervalMs: number;
  cancelTimer?: (() => void) | undefined;
}

const leastPauseMs = 1_000;
/** Podman needs about 3 ms to list a container. So the lists take a tenth of a core at most. */
const pauseMsPerReplica = 30;
/** The event of a check comes when the check has ended. */
const checkDelayMs = 1_000;

export class SilentChanges {
  readonly #watched = new Map<string, Watched>();
  /** Present from the moment when a search for stops is planned until it has ended. */
  #cancelSearch: (() => void) | undefined;

  constructor(private readonly options: SilentChangesOptions) {}

  /** Takes each inspection of a container, with the endpoints of its network namespace. */
  watch(container: PodmanContainer, endpointIds: readonly string[]): void {
    const { id, state, health, checkIntervalMs } = container;
    this.forget(id);
    if (!isAlive(container) || endpointIds.length === 0) return;
    const watched = { isRunning: state === 'running', endpointIds, health, checkIntervalMs };
    this.#watched.set(id, watched);
    this.#expectCheck(id, watched);
    if (this.#cancelSearch === undefined) this.#searchAfter(leastPauseMs);
  }

  /** Takes the event of a check, which Podman sends after each. Returns whether it is a change. */
  isNewHealth(id: string, health: string | undefined): boolean {
    const watched = this.#watched.get(id);
    if (watched === undefined) return false;
    this.#expectCheck(id, watched);
    return health !== watched.health;
  }

  forget(id: string): void {
    this.#watched.get(id)?.cancelTimer?.();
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
    this.#cancelSearch?.();
    this.#cancelSearch = undefined;
  }

  #expectCheck(id: string, watched: Watched): void {
    const { time, onChange } = this.options;
    watched.cancelTimer?.();
    if (watched.health === undefined || watched.checkIntervalMs <= 0) return;
    const overdueMs = Math.min(watched.checkIntervalMs, 2 ** 30) + checkDelayMs;
    watched.cancelTimer = time.after(overdueMs, () => onChange(id));
  }

  #searchAfter(pauseMs: number): void {
    const search = (): void => void this.#searchStops();
    this.#cancelSearch = this.options.time.after(pauseMs, search, pauseMs === leastPauseMs);
  }

  async #searchStops(): Promise<void> {
    const { isReplica, findStopping, onChange } = this.options;
    const search = this.#cancelSearch;
    const replicas = [...this.#watched].flatMap(([id, { isRunning, endpointIds }]) =>
      isRunning && endpointIds.some(isReplica) ? id : [],
    );
    // The regular comparison reports a Podman that does not answer.
    const stopping = replicas.length > 0 ? await findStopping(replicas).catch(() => []) : [];
    if (this.#cancelSearch !== search) return;
    for (const id of stopping) onChange(id);
    if (this.#watched.size === 0) this.#cancelSearch = undefined;
    else this.#searchAfter(Math.max(leastPauseMs, replicas.length * pauseMsPerReplica));
  }
}
