// Manages one feed for each host that is up. An attach waits here until the hosts have programmed its revision (P6), and learns which hosts
// are behind.

import type { Logger } from '@skein/messaging';
import type { AgentFault, EndpointFault, NetworkFault } from '@skein/contracts';
import type { Time } from '@skein/basics';
import type { FreshView, ViewChange } from '../state/fresh-view';
import type { NetworkEntry } from '../state/entries';
import type { Program } from './agent-programs';
import { HostFeed } from './host-feed';
import { PushPacer } from './push-pacer';

export interface FeedsOptions {
  readonly view: FreshView;
  readonly logger: Logger;
  readonly program: Program;
  readonly time: Pick<Time, 'after' | 'soon' | 'monotonicMs'>;
}

/** A fault reported by a host. */
export type FaultOnHost = AgentFault & { readonly host: string };

interface Settled {
  /** Hosts that had not programmed the revision in time. */
  readonly behind: string[];
  readonly faults: FaultOnHost[];
}

export class Feeds {
  readonly #feeds = new Map<string, HostFeed>();
  readonly #pacer: PushPacer;
  #unsubscribe: (() => void) | undefined;
  #wasRestored = false;

  constructor(private readonly options: FeedsOptions) {
    this.#pacer = new PushPacer(options.time);
  }

  start(): void {
    const { view } = this.options;
    for (const host of view.state.hosts()) this.#updateFeed(host.id);
    this.#wasRestored = view.isRestored;
    this.#unsubscribe = view.onChange((change) => this.#changed(change));
  }

  stop(): void {
    this.#unsubscribe?.();
    for (const feed of this.#feeds.values()) feed.stop();
  }

  feed(hostId: string): HostFeed | undefined {
    return this.#feeds.get(hostId);
  }

  /** Waits until the view has the revision and the hosts have programmed it, for `waitMs` in total. */
  async programmed(
    networkId: string,
    hosts: () => Iterable<string>,
    revision: number,
    waitMs: number,
  ): Promise<Programmed> {
    const { view, time } = this.options;
    const startedAt = time.monotonicMs();
    const isCurrent = await view.reached(revision, waitMs);
    const leftMs = Math.max(0, waitMs - (time.monotonicMs() - startedAt));
    const wanted = new Set(hosts());
    const settled = await this.#waitFor(wanted, revision, leftMs);
    const network = view.state.network(networkId);
    if (isCurrent) return programmedIn(network, settled);
    // The view is old: hosts may have come up, and others may have joined the network.
    const behind = [...wanted, ...(await view.unseenHosts(networkId))];
    return programmedIn(network, { ...settled, behind });
  }

  /** Waits for those hosts that are up, in parallel, for up to `waitMs`. */
  async #waitFor(hostIds: Iterable<string>, revision: number, waitMs: number): Promise<Settled> {
    const waited = await Promise.all(
      [...hostIds].map(async (hostId) => {
        // A host that came up after these feeds were stopped has none here, because another replica is responsible.
        const outcome = await this.#feeds.get(hostId)?.waitFor(revision, waitMs);
        return { hostId, ...(outcome ?? { acked: false, faults: [] }) };
      }),
    );
    return {
      behind: waited
        .filter(({ acked, hostId }) => !acked && this.#isUp(hostId))
        .map(({ hostId }) => hostId)
        .sort(),
      faults: waited.flatMap(({ faults, hostId: host }) =>
        faults.map((fault) => ({ ...fault, host })),
      ),
    };
  }

  #changed({ touched, since, hosts }: ViewChange): void {
    for (const hostId of hosts) this.#updateFeed(hostId);
    for (const [hostId, items] of touched) this.#feeds.get(hostId)?.touch(items, since);
    const { isRestored } = this.options.view;
    if (this.#wasRestored && !isRestored) for (const feed of this.#feeds.values()) feed.resync();
    this.#wasRestored = isRestored;
  }

  #isUp(hostId: string): boolean {
    return this.options.view.state.host(hostId)?.state === 'up';
  }

  /** Creates a feed when a host comes up, and removes it when the host goes down. */
  #updateFeed(hostId: string): void {
    const { view, program, time, logger } = this.options;
    const isUp = this.#isUp(hostId);
    const feed = this.#feeds.get(hostId);
    if (isUp && feed === undefined) {
      const pacer = this.#pacer;
      this.#feeds.set(hostId, new HostFeed({ hostId, view, program, pacer, time, logger }));
    } else if (!isUp && feed !== undefined) {
      this.#feeds.delete(hostId);
      feed.stop();
    }
  }
}

/** Whether the hosts of a network have programmed a change. */
export interface Programmed {
  /** Hosts that had not programmed it in time, or failed to. */
  readonly behind: string[];
  /** Errors of the hosts that failed. */
  readonly hostFaults?: NetworkFault[];
  /** Endpoints whose own host failed to plug them in. */
  readonly faults: EndpointFault[];
}

/** Leaves out faults of other networks. */
function programmedIn(network: NetworkEntry | undefined, { behind, faults }: Settled): Programmed {
  const hostFaults = faults
    .filter(
      ({ endpointId, vni = network?.vni }) => endpointId === undefined && vni === network?.vni,
    )
    .map(({ host, code, message }) => ({ host, code, message }));
  return {
    behind: [...new Set([...behind, ...hostFaults.map(({ host }) => host)])].sort(),
    ...(hostFaults.length === 0 ? {} : { hostFaults }),
    faults: faults.flatMap(({ endpointId, code, message }) =>
      endpointId === undefined ? [] : [{ endpointId, code, message }],
    ),
  };
}
