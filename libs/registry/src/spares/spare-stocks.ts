// Refills and trims the hosts' stocks of spare addresses whenever the committed state has changed
// (ADR 34). stock-plan.ts has the numbers.

import { unlessRestored } from '@skein/address-service';
import { Rounds, type Time } from '@skein/basics';
import { featuresOf, goesWithLastUser, isChosen, keys, unmetNeeds } from '@skein/contracts';
import { poolSizeOf } from '@skein/ipam';
import type { Logger, Messenger } from '@skein/messaging';
import { isOfRuntime, suitsAnyContainer } from '@skein/share';
import { parseValue, type Store } from '@skein/store-client';
import { askToRelease, resumesIn } from '../hosts/kept-endpoints';
import type { SendCommand } from '../network-commands';
import type { IdGenerator } from '../ports';
import type { EndpointEntry, HostEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { planStocks } from './stock-plan';
import { longNameOf } from '../endpoints/described-record';

export interface SpareStocksOptions {
  readonly view: FreshView;
  readonly store: Store;
  /** Must not release other addresses to make room. */
  readonly send: SendCommand;
  readonly messenger: Pick<Messenger, 'request'>;
  readonly ids: IdGenerator;
  readonly time: Time;
  readonly logger: Logger;
}

/** The first pause leaves the processors to the start that has taken a spare. */
const pauseMs = { from: 500, to: 30_000 };
/** Each makes a commit, and a push to all hosts of the network. */
const maxChangesAtOnce = 64;

export class SpareStocks {
  readonly #rounds: Rounds;
  /** The ids of the kept endpoints whose hosts are being asked to release them. */
  readonly #releasing = new Set<string>();
  #stopFollowing: (() => void) | undefined;

  constructor(private readonly options: SpareStocksOptions) {
    this.#rounds = new Rounds(() => this.settle(), { time: options.time, pauseMs });
  }

  start(): void {
    this.#stopFollowing = this.options.view.onChange(() => this.wake());
    this.wake();
  }

  wake(): void {
    if (this.#stopFollowing !== undefined) this.#rounds.wake();
  }

  stop(): void {
    this.#stopFollowing?.();
    void this.#rounds.stop();
  }

  /** Returns whether any stock differed from its plan. Never rejects. */
  async settle(): Promise<boolean> {
    const { view, logger } = this.options;
    if (view.isRestored) return true;
    let hasWork = false;
    for (const network of view.state.networks()) {
      if (!network.spares && view.state.keptOf(network.id).size === 0) continue;
      try {
        if (await this.#settle(network)) hasWork = true;
      } catch (thrown) {
        hasWork = true;
        const facts = { network: network.name, error: String(thrown) };
        logger.debug(facts, 'failed to grant spare addresses: trying again');
      }
    }
    return hasWork;
  }

  async #settle(network: NetworkEntry): Promise<boolean> {
    const { state } = this.options.view;
    const users = await this.#usersOf(network);
    const kept = [...state.keptOf(network.id).values()];
    const services = [...state.servicesOf(network.id).values()];
    const isUp = (host: string): boolean => state.host(host)?.state === 'up';
    const { grants, releases } = planStocks({
      size: poolSizeOf(network),
      used:
        state.endpointsOf(network.id).size +
        services.filter(({ record }) => record?.addresses).length,
      kept,
      sparesOfHost: network.spares ?? 0,
      users: users.map(({ id }) => id),
      isUp,
    });
    const outdated = kept.filter(
      (endpoint) => isUp(endpoint.host) && isOutdatedSpare(endpoint, network),
    );
    for (const endpoint of [...outdated, ...releases].slice(0, maxChangesAtOnce))
      void this.#release(endpoint);
    const lacking = users.filter(({ id }) => grants.has(id)).slice(0, maxChangesAtOnce);
    await Promise.all(lacking.map((host) => this.#grant(network, host, grants.get(host.id) ?? 0)));
    return grants.size + releases.length + outdated.length > 0;
  }

  /** Returns the hosts whose runtimes use the network, and may start new containers there. */
  async #usersOf(network: NetworkEntry): Promise<HostEntry[]> {
    const { state } = this.options.view;
    if (!network.spares || !network.attachable) return [];
    const kept = [...state.keptOf(network.id).values()];
    const running = [...state.endpointsOf(network.id).values()].filter(isOfRuntime);
    const stopped = kept.filter(({ keptAs }) => keptAs !== 'spare');
    const users = new Set([...running, ...stopped].map(({ host }) => host));
    for (const host of new Set(kept.map((endpoint) => endpoint.host)))
      if (!users.has(host) && (await this.#hasNetwork(host, network))) users.add(host);
    const hosts = [...users].sort().flatMap((id) => state.host(id) ?? []);
    return hosts.filter((host) => mayHaveSpares(host, network));
  }

  /** A host leaves a network of Compose with `compose down`. It never leaves any other. */
  async #hasNetwork(host: string, network: NetworkEntry): Promise<boolean> {
    if (!goesWithLastUser(network)) return true;
    const lists = [keys.usedNetworks(host), keys.usedNetworks(host, 'podman')];
    const stored = await Promise.all(lists.map((key) => this.options.store.get(key)));
    return stored.some((list) => list && parseValue<string[]>(list).includes(network.id));
  }

  async #grant(network: NetworkEntry, host: HostEntry, count: number): Promise<void> {
    const { view, send, ids, time } = this.options;
    const cause = { request: 'spare-stock', at: time.wallMs() };
    const place = { networkId: network.id, host: host.id, created: cause };
    const records = Array.from({ length: count }, () => {
      const id = ids.id();
      return { ...place, id, name: longNameOf(id), aliases: [], labels: {} };
    });
    // Invariant (P1): a removed host gets nothing, and nobody does before a restore is merged.
    const conditions = [
      { key: keys.host(host.id), revision: host.revision },
      { key: keys.network(network.id), revision: network.revision },
      unlessRestored,
    ];
    const command = { kind: 'grantSpares', records, bootId: host.bootId } as const;
    const { revision } = await send(network.id, { ...command, conditions, cause });
    await view.reached(revision, pauseMs.to);
  }

  /** A host that does not answer must not delay the stocks of the others. */
  async #release(endpoint: EndpointEntry): Promise<void> {
    if (this.#releasing.has(endpoint.id)) return;
    this.#releasing.add(endpoint.id);
    await askToRelease(this.options.messenger, endpoint);
    this.#releasing.delete(endpoint.id);
  }
}

function mayHaveSpares(host: HostEntry, network: NetworkEntry): boolean {
  const isAble = featuresOf(host).includes('spares') && unmetNeeds(network, host).length === 0;
  const isAllowed = resumesIn(host, network) && isChosen(network, host) && !host.isDraining;
  return host.state === 'up' && isAble && isAllowed;
}

function isOutdatedSpare(endpoint: EndpointEntry, network: NetworkEntry): boolean {
  return endpoint.keptAs === 'spare' && !suitsAnyContainer(endpoint.addresses, network);
}
