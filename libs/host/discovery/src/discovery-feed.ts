// Passes the part of the share that concerns networks with `discovery` to the server of the socket. A host without such a network starts
// no server. Until the first share, the server of an earlier agent keeps answering.

import { atMost, type Time } from '@skein/basics';
import type { Share, ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { CatalogUpdate } from './catalog';

interface EndpointChange {
  readonly before: ShareEndpoint | undefined;
  readonly after: ShareEndpoint | undefined;
}

export interface ListServer {
  /** Also true for the socket of an earlier agent's server. */
  readonly hasSocket: boolean;
  /** Resolves when it listens, or has failed. Calls `whole` again if it must start anew. */
  start(whole: () => CatalogUpdate): Promise<void>;
  /** Has no effect before `start`. */
  send(update: CatalogUpdate): void;
  /** The server keeps answering with its last list. */
  stop(): void;
}

export interface DiscoveryFeedOptions {
  readonly server: ListServer;
  readonly share: () => Share;
  /** Resolves when `avoid` has been called for the hosts that are lost now. */
  readonly checkSuspects: () => Promise<void>;
  readonly time: Time;
}

/** How long the start of a container waits for the socket. It goes on without it. */
const startLimitMs = 2_000;

export class DiscoveryFeed {
  /** By id. */
  #networks = new Map<string, ShareNetwork>();
  readonly #endpoints = new Map<string, ShareEndpoint>();
  #lostHosts: readonly string[] = [];
  #started: Promise<unknown> | undefined;
  #isStopped = false;

  constructor(private readonly options: DiscoveryFeedOptions) {}

  /** To be called with each share. `changes` is null if not only endpoints have changed. */
  follow(changes: readonly EndpointChange[] | null): void {
    if (changes === null) return this.#followAll();
    const put = changes.flatMap(({ after }) =>
      after !== undefined && this.#networks.has(after.networkId) ? [after] : [],
    );
    const removed = changes.flatMap(({ before, after }) =>
      before !== undefined && after === undefined && this.#endpoints.has(before.id)
        ? [before.id]
        : [],
    );
    if (put.length + removed.length > 0) this.#send({ put, removed });
  }

  avoid(lostHosts: ReadonlySet<string>): void {
    this.#lostHosts = [...lostHosts];
    this.#send({ lostHosts: this.#lostHosts });
  }

  /** Resolves when the socket exists, if it is needed: a proxy may be this host's first container in its network. */
  async started(): Promise<void> {
    await this.#started;
  }

  stop(): void {
    this.#isStopped = true;
    this.options.server.stop();
  }

  #followAll(): void {
    const { share, server, time } = this.options;
    const networks = share().networks.filter(({ discovery }) => discovery === true);
    const ids = new Set(networks.map(({ id }) => id));
    const all = ids.size === 0 ? [] : share().endpoints.filter((each) => ids.has(each.networkId));
    const kept = new Set(all.map(({ id }) => id));
    if (this.#networks.size + ids.size > 0) {
      this.#send({
        networks,
        // A changed item is another object.
        put: all.filter((endpoint) => this.#endpoints.get(endpoint.id) !== endpoint),
        removed: [...this.#endpoints.keys()].filter((id) => !kept.has(id)),
      });
    }
    this.#networks = new Map(networks.map((network) => [network.id, network]));
    // An earlier server may list networks that this host has left since.
    if (ids.size > 0 || server.hasSocket)
      this.#started ??= atMost(time, startLimitMs, this.#start());
  }

  async #start(): Promise<void> {
    const { server, checkSuspects } = this.options;
    // Otherwise each restart of the agent would bring back the containers of a lost host for a moment.
    await checkSuspects();
    if (this.#isStopped) return;
    await server.start(() => ({
      networks: [...this.#networks.values()],
      lostHosts: this.#lostHosts,
      put: [...this.#endpoints.values()],
    }));
  }

  #send(update: CatalogUpdate): void {
    for (const id of update.removed ?? []) this.#endpoints.delete(id);
    for (const endpoint of update.put ?? []) this.#endpoints.set(endpoint.id, endpoint);
    this.options.server.send(update);
  }
}
