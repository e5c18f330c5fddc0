// Refills and trims the hosts' stocks of spare addresses whenever the committed state has changed
// (ADR 34). stock-plan.ts has the numbers.

import { unlessRestored } from '@skein/address-service';
import { every, Rounds } from '@skein/basics';
import { isTooOld, goesWithLastUser, keys, unmetNeeds } from '@skein/contracts';
import { poolSizeOf } from '@skein/ipam';
import { isChosen, suitsAnyContainer } from '@skein/share';
import { parseValue } from '@skein/store-client';
import { askToRelease, isResumable } from '../hosts/kept-endpoints';
import type { Needs } from '../needs';
import type { SendCommand } from '../network-commands';
import type { EndpointEntry, HostEntry, NetworkEntry } from '../state/entries';
import { LastUses } from './last-uses';
import { planStocks } from './stock-plan';
import { longNameOf } from '../endpoints/described-record';

export interface SpareStocksOptions extends Needs<
  'view' | 'store' | 'messenger' | 'ids' | 'fence' | 'time' | 'logger'
> {
  /** Must not release other addresses to make room. */
  readonly send: SendCommand;
}

/** The first pause leaves the processors to the start that has taken a spare. */
const pauseMs = { from: 500, to: 30_000 };
/** Each makes a commit, and a push to all hosts of the network. */
const maxChangesAtOnce = 64;
/** Long enough for hosts to report what has run while no registry was active. */
const lookEveryMs = 600_000;

export class SpareStocks {
  readonly #rounds: Rounds;
  readonly #lastUses: LastUses;
  /** By the id of a kept endpoint: the request to its host to release it. */
  readonly #releasing = new Map<string, Promise<unknown>>();
  /** The stocks that are being taken back, and must not be refilled meanwhile. */
  readonly #withheld = new Set<{ networkId: string; hosts: readonly string[] }>();
  #stopFollowing: (() => void) | undefined;
  #stopLooking: (() => void) | undefined;

  constructor(private readonly options: SpareStocksOptions) {
    this.#rounds = new Rounds(() => this.settle(), { time: options.time, pauseMs });
    this.#lastUses = new LastUses(options);
  }

  start(): void {
    this.#stopFollowing = this.options.view.onChange(() => this.wake());
    this.#stopLooking = every(this.options.time, lookEveryMs, () => void this.findUnused());
    this.wake();
  }

  wake(): void {
    if (this.#stopFollowing !== undefined) this.#rounds.wake();
  }

  stop(): void {
    this.#stopFollowing?.();
    this.#stopLooking?.();
    void this.#rounds.stop();
  }

  /** Ends the stocks of hosts that have long had no container in their network. Never rejects. */
  async findUnused(): Promise<void> {
    await this.#lastUses.look().catch((thrown: unknown) => {
      this.options.logger.failed('note the use of spares', { error: String(thrown) });
    });
    this.wake();
  }

  /** Asks the hosts for all their spares in the network, and waits for their answers. */
  async takeBack(networkId: string, hosts: readonly string[]): Promise<void> {
    const kept = [...this.options.view.state.keptOf(networkId).values()];
    const spares = kept.filter(({ host, keptAs }) => keptAs === 'spare' && hosts.includes(host));
    const stocks = { networkId, hosts };
    this.#withheld.add(stocks);
    for (let start = 0; start < spares.length; start += maxChangesAtOnce) {
      const batch = spares.slice(start, start + maxChangesAtOnce);
      await Promise.all(batch.map((spare) => this.#release(spare)));
    }
    this.#withheld.delete(stocks);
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
    const users = new Set(state.hostsOf(network.id).ids(['containers', 'stopped']));
    const newestSpares = new Map<string, number>();
    for (const { host, created } of state.keptOf(network.id).values())
      if (!users.has(host))
        newestSpares.set(host, Math.max(created.at, newestSpares.get(host) ?? 0));
    for (const [id, newestAt] of newestSpares) {
      const host = state.host(id);
      const isUnused = host === undefined || this.#lastUses.isUnused(network.id, host, newestAt);
      if (!isUnused && (await this.#hasNetwork(id, network))) users.add(id);
    }
    for (const { networkId, hosts } of this.#withheld)
      if (networkId === network.id) for (const id of hosts) users.delete(id);
    const hosts = [...users].sort().flatMap((id) => state.host(id) ?? []);
    return hosts.filter((host) => mayHaveSpares(host, network));
  }

  /** A host leaves a network of Compose at once, with `compose down`. */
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
  #release(endpoint: EndpointEntry): Promise<unknown> {
    const { id } = endpoint;
    return this.#releasing.getOrInsertComputed(id, () =>
      askToRelease(this.options.messenger, endpoint).finally(() => this.#releasing.delete(id)),
    );
  }
}

function mayHaveSpares(host: HostEntry, network: NetworkEntry): boolean {
  const isAble = !isTooOld(host) && unmetNeeds(network, host).length === 0;
  const isAllowed = isResumable(network) && isChosen(network, host) && !host.isDraining;
  return host.state === 'up' && isAble && isAllowed;
}

function isOutdatedSpare(endpoint: EndpointEntry, network: NetworkEntry): boolean {
  return endpoint.keptAs === 'spare' && !suitsAnyContainer(endpoint.addresses, network);
}
