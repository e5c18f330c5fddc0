// Keeps new containers from starting while a network object is replaced: for a moment no object has its name, and Compose starts its
// containers right after it has created the object. The engine locks a container while its files are copied, so the barrier asks for a
// copy and does not read it. If the agent ends, its connections close and the containers start.
// Compose can be faster than the lock. So nothing is replaced until it has created its containers, and a fast one starts on the old object.

import { existsSync, watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import type { EngineApi } from './engine-api';

/** Longer than a declaration may take. */
const longestHoldMs = 20_000;
/** How long the first container may take after its network, and each further one after the one before. */
const firstContainerMs = 1_500;
const nextContainerMs = 300;
/** For an engine that creates containers all the time. */
const longestWaitMs = 5_000;
/** From a container's folder until the engine knows the container. */
const registeredWithinMs = 1_000;

export class StartBarrier {
  readonly #held = new Map<string, { locked: Promise<void>; abort: AbortController }>();
  /** Held containers that the engine did not know in time. */
  readonly #missed = new Set<string>();
  #watcher: FSWatcher | undefined;
  #quietAtMs = 0;
  #wake: (() => void) | undefined;

  constructor(private readonly api: Pick<EngineApi, 'lockContainer'>) {}

  /** The folder of a container shows its id before the engine's event does, which often comes too late. */
  expectContainers(engineFolder: string | undefined): void {
    this.#quietIn(firstContainerMs);
    if (engineFolder === undefined || this.#watcher !== undefined) return;
    const folder = join(engineFolder, 'containers');
    try {
      this.#watcher = watch(folder, (change, id) => {
        if (change === 'rename' && id !== null && existsSync(join(folder, id))) this.hold(id);
      }).on('error', () => undefined);
    } catch {
      // The agent does not see the engine's files.
    }
  }

  /** Compose starts no container before it has created all. */
  expectNoMore(): void {
    this.#quietIn(0);
  }

  hold(containerId: string): void {
    if (this.#held.has(containerId)) return;
    const abort = new AbortController();
    const locked = this.#lock(containerId, abort.signal).catch(() => undefined);
    const timer = setTimeout(() => abort.abort(), longestHoldMs);
    abort.signal.addEventListener('abort', () => clearTimeout(timer));
    this.#held.set(containerId, { locked, abort });
  }

  /** To be called with the engine's event for a new container. */
  created(containerId: string): void {
    if (this.#missed.delete(containerId)) this.release(containerId);
    this.hold(containerId);
    this.#quietIn(nextContainerMs);
  }

  /** Resolves when no further container is expected. */
  async quiet(): Promise<void> {
    const endMs = performance.now() + longestWaitMs;
    const leftMs = (): number => Math.min(this.#quietAtMs, endMs) - performance.now();
    while (leftMs() > 0) {
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((resolve) => (timer = setTimeout((this.#wake = resolve), leftMs())));
      clearTimeout(timer);
    }
  }

  /** Resolves when no held container is in the middle of its start. */
  async closed(): Promise<void> {
    await Promise.all([...this.#held.values()].map(({ locked }) => locked));
  }

  release(containerId: string): void {
    this.#held.get(containerId)?.abort.abort();
    this.#held.delete(containerId);
  }

  open(): void {
    this.#watcher?.close();
    this.#watcher = undefined;
    this.#missed.clear();
    for (const id of this.#held.keys()) this.release(id);
    this.expectNoMore();
  }

  /** Asks without a pause, so that the request is the first for the container. */
  async #lock(containerId: string, signal: AbortSignal): Promise<void> {
    const endMs = performance.now() + registeredWithinMs;
    let isLocked = false;
    do isLocked = await this.api.lockContainer(containerId, signal);
    while (!isLocked && performance.now() < endMs);
    if (!isLocked) this.#missed.add(containerId);
  }

  #quietIn(ms: number): void {
    this.#quietAtMs = performance.now() + ms;
    this.#wake?.();
  }
}
