// The addresses of endpoints that this host has detached, so that a container that restarts can ask for its own again. Only the store
// decides whether it gets them (P1), so losing this memory with the agent does no harm.

import type { ShareEndpoint } from '@skein/contracts';
import type { Time } from '@skein/basics';

export interface FormerEndpoint {
  readonly id: string;
  readonly networkId: string;
  /** Without prefix length. */
  readonly addresses: readonly string[];
  readonly detachedAtMs: number;
}

/** Longer than the pauses of restart policies. */
const keptMs = 600_000;
const maxKept = 1_000;

export class FormerAddresses {
  /** By id, the oldest first. */
  readonly #former = new Map<string, FormerEndpoint>();
  /** Attached with fixed addresses. Their containers ask for them again, or they are meant for another container. */
  readonly #fixed = new Set<string>();

  constructor(private readonly time: Time) {}

  noteFixed(endpointId: string): void {
    this.#fixed.add(endpointId);
  }

  /** `endpoint` is absent if it is not committed. */
  noteDetached(id: string, endpoint: ShareEndpoint | undefined): void {
    if (this.#fixed.delete(id) || endpoint === undefined || this.#former.has(id)) return;
    const addresses = endpoint.addresses.map((text) => text.replace(/\/\d+$/, ''));
    const detachedAtMs = this.time.monotonicMs();
    this.#former.set(id, { id, networkId: endpoint.networkId, addresses, detachedAtMs });
    const [oldest = ''] = this.#former.keys();
    if (this.#former.size > maxKept) this.forget(oldest);
  }

  /** The newest first. */
  list(): FormerEndpoint[] {
    const since = this.time.monotonicMs() - keptMs;
    return [...this.#former.values()].filter(({ detachedAtMs }) => detachedAtMs > since).reverse();
  }

  forget(id: string): void {
    this.#former.delete(id);
  }
}
