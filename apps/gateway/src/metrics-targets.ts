// The processes that a cluster should have, whether they run or not: an agent on each host, and the services of the managers. The list
// is read from the store when it is asked for.

import { Inject, Injectable } from '@nestjs/common';
import {
  keys,
  servicesOfManager,
  targetName,
  type HostRecord,
  type ManagerEntry,
  type MetricsTarget,
} from '@skein/contracts';
import { CONFIG, STORE } from '@skein/service-boot';
import { parseValue, readAll, type Store } from '@skein/store-client';
import type { GatewayConfig } from './gateway.config';

/** `host` is the name of its host, if that is known. */
export type ListedTarget = MetricsTarget & { readonly host?: string | undefined };

const readTimeoutMs = 2_000;
/**
 * Without a quorum, the last list is answered only to a Prometheus that has asked this gateway all the time. One that comes from another
 * gateway may have a newer list, and keeps it if the request fails.
 */
const maxPauseMs = 600_000;

@Injectable()
export class MetricsTargets {
  #last: readonly ListedTarget[] | undefined;
  #reading: Promise<readonly ListedTarget[]> | undefined;
  #askedAt = -Infinity;

  constructor(
    @Inject(CONFIG)
    private readonly config: Pick<GatewayConfig, 'metricsTargets' | 'store'>,
    @Inject(STORE) private readonly store: Pick<Store, 'get' | 'range'>,
  ) {}

  async list(): Promise<readonly ListedTarget[]> {
    const now = performance.now();
    if (now - this.#askedAt > maxPauseMs) this.#last = undefined;
    this.#askedAt = now;
    // Many scrapes fail at once when a site is lost.
    this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
    try {
      this.#last = await this.#reading;
    } catch (thrown) {
      if (this.#last === undefined) throw thrown;
    }
    return this.#last;
  }

  /** Whether the cluster certainly has no such process. */
  async lacks({ service, id }: MetricsTarget): Promise<boolean> {
    const isIt = (each: MetricsTarget): boolean => each.service === service && each.id === id;
    if (this.#last?.some(isIt) === true) return false;
    return this.list().then(
      (targets) => !targets.some(isIt),
      () => false,
    );
  }

  async #read(): Promise<ListedTarget[]> {
    const options = { timeoutMs: readTimeoutMs };
    const [{ kvs }, record] = await Promise.all([
      readAll(this.store, { prefix: keys.hosts }, options),
      this.store.get(keys.managers, options),
    ]);
    const hosts = kvs.map((kv) => parseValue<HostRecord>(kv));
    const hostOf = new Map(
      hosts.flatMap(({ id, name }) =>
        servicesOfManager(id).map((each) => [targetName(each), name] as const),
      ),
    );
    const services =
      record === undefined
        ? this.config.metricsTargets
        : parseValue<{ managers: ManagerEntry[] }>(record)
            // The services of the others start or stop.
            .managers.filter(({ state }) => state === 'active' || state === 'leaving')
            .flatMap(({ id }) => servicesOfManager(id))
            // A removed host stays a manager until consensus has dropped it.
            .filter((each) => hostOf.has(targetName(each)));
    return [
      ...services
        .filter(({ service }) => service !== 'consensus' || this.config.store === undefined)
        .map((each) => ({ ...each, host: hostOf.get(targetName(each)) })),
      ...hosts.map(({ id, name }): ListedTarget => ({ service: 'host-agent', id, host: name })),
    ];
  }
}
