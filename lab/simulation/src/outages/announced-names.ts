// Records the endpoints that an agent has announced to its resolver, which outlives the agent.

import type { Names } from '@skein/agent';
import type { Share, ShareEndpoint } from '@skein/contracts';

export class AnnouncedNames implements Names {
  /** By id. */
  readonly endpoints = new Map<string, ShareEndpoint>();

  at(address: string | undefined): ShareEndpoint | undefined {
    for (const endpoint of this.endpoints.values())
      if (endpoint.addresses[0] === address) return endpoint;
    return undefined;
  }

  announce({ endpoints }: Share): void {
    this.endpoints.clear();
    this.announceEndpoints(endpoints);
  }

  announceEndpoints(endpoints: readonly ShareEndpoint[]): void {
    for (const endpoint of endpoints) this.endpoints.set(endpoint.id, endpoint);
  }

  withdraw({ endpoints }: Pick<Share, 'endpoints'>): void {
    const kept = new Set(endpoints.map(({ id }) => id));
    for (const id of this.endpoints.keys()) if (!kept.has(id)) this.endpoints.delete(id);
  }

  withdrawEndpoints(endpoints: readonly ShareEndpoint[]): void {
    for (const { id } of endpoints) this.endpoints.delete(id);
  }

  readonly prepare = (): void => undefined;
  readonly changeServices = (): void => undefined;
  readonly release = (): void => undefined;
  readonly open = (): Promise<void> => Promise.resolve();
  readonly openAll = (): Promise<void> => Promise.resolve();
}
