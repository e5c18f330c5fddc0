// Addresses that the engine has just released. They are free only when this host has removed their interface, but a container with a fixed
// address requests it again at once when it restarts.

import type { Hold } from './plugin-core';

/** How long the registry may take to free the addresses of a detached endpoint. */
const releaseMs = 15_000;

export class ReleasedAddresses {
  readonly #holds = new Set<Hold>();

  add(hold: Hold): void {
    this.#holds.add(hold);
    setTimeout(() => this.#holds.delete(hold), releaseMs).unref();
  }

  /** Calls `waitFor` with the id of each detached endpoint that may still hold one of these addresses. */
  async waitUntilFree(
    network: string,
    wanted: readonly string[],
    waitFor: (endpointId: string) => Promise<void>,
  ): Promise<void> {
    for (const hold of this.#holds) {
      const isWanted = hold.addresses.some((text) => wanted.includes(text.split('/')[0] ?? ''));
      if (hold.network !== network || !isWanted) continue;
      await waitFor(hold.id);
      this.#holds.delete(hold);
    }
  }
}
