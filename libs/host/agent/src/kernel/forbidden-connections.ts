// Ends the open connections that a network's policy forbids. The firewall already refuses their
// packets, but an idle end would wait for ever.
//
// A sweep looks at each connection of the network, so its time grows with the traffic. It runs
// beside the programming of the kernel, and only the confirmation of that policy waits for it.

import { hostNetns, type Connections, type ConnectionScope } from '@skein/kernel';
import { canonicalAddress, policyTable, type DesiredState } from '@skein/dataplane';
import type { Logger } from '@skein/messaging';

export interface ForbiddenConnectionsOptions {
  /** Undefined if the kernel carries no traffic. */
  readonly connections: Pick<Connections, 'endRefused'> | undefined;
  readonly desired: () => DesiredState;
  readonly logger: Logger;
}

export class ForbiddenConnections {
  /** By namespace: its last sweep, which may not have begun. */
  readonly #last = new Map<string, Promise<void>>();
  /** The namespaces whose sweep has not begun. */
  readonly #due = new Set<string>();

  constructor(private readonly options: ForbiddenConnectionsOptions) {}

  get isEnding(): boolean {
    return this.#last.size > 0;
  }

  /** Call when the firewall refuses more than before. */
  end(netns: string): void {
    const { connections, logger } = this.options;
    if (connections === undefined || this.#due.has(netns)) return;
    this.#due.add(netns);
    const sweep = (this.#last.get(netns) ?? Promise.resolve())
      .then(() => this.#sweep(connections, netns))
      .catch((thrown: unknown) => {
        logger.failed('reset connections', { netns, fault: String(thrown) });
      })
      .finally(() => this.#last.get(netns) === sweep && this.#last.delete(netns));
    this.#last.set(netns, sweep);
  }

  /** Resolves when the connections that the changes so far forbid have ended. Never rejects. */
  async ended(networkId: string): Promise<void> {
    const { networks } = this.options.desired();
    await this.#last.get(networks.find(({ network }) => network.id === networkId)?.netns ?? '');
  }

  async #sweep(connections: Pick<Connections, 'endRefused'>, netns: string): Promise<void> {
    const { desired } = this.options;
    this.#due.delete(netns);
    for (let isComplete = false; !isComplete && desired().policies.isDenying(netns);) {
      isComplete = true;
      await connections.endRefused(scopeOf(desired(), netns), (openings) => {
        const { policies } = desired();
        // The kernel may not have the addresses of new domain rules yet.
        if (policies.isChanging(netns)) isComplete = false;
        else if (policies.isDenying(netns)) return policies.refusedAmong(netns, openings);
        return [];
      });
    }
  }
}

/** Only the sandboxes know connections that are older than tracking, or opened by the fast path. */
export function scopeOf({ kernel }: DesiredState, netns: string): ConnectionScope {
  const sandboxes: ConnectionScope['sandboxes'][number][] = [];
  for (const each of kernel.wantedIn(netns).values()) {
    if (each.kind !== 'interface' || each.endpointId === undefined) continue;
    if (each.sandbox === null || each.sandbox === hostNetns) continue;
    sandboxes.push({ path: each.sandbox, addresses: each.addresses.map(canonicalAddress) });
  }
  return { netns, table: policyTable, sandboxes };
}
