// For tests of a runtime's adapter: a host whose share is given, and which notes what it is told.

import type { Description, HostEndpoints, OwnEndpoint } from '@skein/agent';
import type { Share, ShareEndpoint } from '@skein/contracts';

export class GivenHost {
  /** The host is `h1`. */
  endpointsInShare: Partial<ShareEndpoint>[] = [];
  stopped: Partial<OwnEndpoint>[] = [];
  isDrained = false;
  readonly described: Description[] = [];
  readonly givenBack: string[] = [];
  readonly endpoints: HostEndpoints;
  #share: Share | undefined;

  constructor() {
    const side = {
      isShareKnown: () => true,
      share: () => this.#currentShare(),
      committed: (id: string) => this.endpointsInShare.find((endpoint) => endpoint.id === id),
      describe: async (description: Description) => (this.described.push(description), []),
    };
    const cluster = { hasManager: false, untilOutageMs: 1 };
    Object.defineProperty(cluster, 'isDrained', { get: () => this.isDrained });
    const endpoints = {
      side,
      cluster,
      stored: [],
      containers: [],
      name: () => undefined,
      containerOf: () => undefined,
      giveBack: async (id: string) => void this.givenBack.push(id),
    };
    Object.defineProperty(endpoints, 'stopped', { get: () => this.stopped });
    this.endpoints = endpoints as unknown as HostEndpoints;
  }

  /** As in the agent, a share is another object only after a change. */
  #currentShare(): Share {
    if (this.#share?.endpoints !== this.endpointsInShare)
      this.#share = { networks: [], endpoints: this.endpointsInShare } as unknown as Share;
    return this.#share;
  }
}
