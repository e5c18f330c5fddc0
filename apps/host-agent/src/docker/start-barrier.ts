// Keeps new containers from starting while a network object is replaced: for a moment no object has its name, and Compose starts its
// containers right after it has created the object. The engine locks a container while its files are copied, so the barrier asks for a
// copy and does not read it. If the agent ends, its connections close and the containers start.

import type { EngineApi } from './engine-api';

/** Longer than a declaration may take. */
const longestHoldMs = 20_000;

export class StartBarrier {
  readonly #held = new Map<string, { locked: Promise<void>; abort: AbortController }>();

  constructor(private readonly api: Pick<EngineApi, 'lockContainer'>) {}

  hold(containerId: string): void {
    if (this.#held.has(containerId)) return;
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), longestHoldMs);
    abort.signal.addEventListener('abort', () => clearTimeout(timer));
    const locked = this.api.lockContainer(containerId, abort.signal).catch(() => undefined);
    this.#held.set(containerId, { locked, abort });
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
    for (const id of this.#held.keys()) this.release(id);
  }
}
