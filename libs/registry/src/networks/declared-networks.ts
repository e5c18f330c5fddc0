// Networks that container engines declare. One with the label `skein.docker-network` belongs to the hosts that use it: each engine has a
// list of those in the store, and a network that is on no list is deleted. A host that is down keeps its list until it is removed.
// A network to which an operator has added something stays until it is deleted by name (P13).

import { every, Mutex } from '@skein/basics';
import {
  createNetworkContract,
  deleteNetworkContract,
  demandAsDeclared,
  dockerNetworkLabel,
  goesWithLastUser,
  keys,
  SkeinError,
  undefinedIf,
  type declareNetworkContract,
  type NetworkChange,
  type NetworkRecord,
  type NetworkSpec,
  type ParsedRequestOf,
  type useNetworksContract,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import type { RequestContext } from '@skein/messaging';
import { declaredOptionsSchema, nextDeclared, updateFlagOf, type HostOptions } from '@skein/share';
import { parseValue, readAll } from '@skein/store-client';
import { demandEnrolled } from '../hosts/enrolments';
import type { Needs } from '../needs';
import type { NetworkEntry } from '../state/entries';
import { hasAdditions } from './operator-additions';

export interface DeclaredNetworksOptions extends Needs<
  'view' | 'store' | 'messenger' | 'fence' | 'time' | 'logger'
> {
  /** Called when an engine has replaced its list. */
  readonly onList?: () => void;
  /** Throws if the host's engine may not create networks. Default: all may. */
  readonly demandDeclares?: ((host: string, context: RequestContext) => Promise<void>) | undefined;
}

/** For networks whose last endpoint or last host went after the last list. */
const intervalMs = 5_000;
const viewTimeoutMs = 2_000;

export class DeclaredNetworks {
  /** A network is never deleted between its declaration and the write of the host's list. */
  readonly #mutex = new Mutex();
  #cancel: (() => void) | undefined;
  /** The view's revision when no network was left to delete. */
  #settledRevision: number | undefined;

  constructor(private readonly options: DeclaredNetworksOptions) {}

  start(): void {
    this.#cancel = every(this.options.time, intervalMs, () => void this.deleteUnused());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Creates the network, or returns the existing one if it is as declared. Only creating needs the permission. */
  async declare(
    { host: hostId, engine, network: spec }: ParsedRequestOf<typeof declareNetworkContract>,
    context: RequestContext,
  ): Promise<{ network: NetworkRecord }> {
    const { view, store } = this.options;
    const host = await view.findHost(hostId, context.deadline);
    return this.#mutex.pass(async () => {
      if (view.network(spec.name) === undefined) await this.#create(host.id, spec, context);
      const { revision: _, ...network } = await view.findNetwork(spec.name, context.deadline);
      demandEnrolled(network, host);
      demandAsDeclared(network, spec, view.state.hostsOf(network.id).ids(['ports']).length > 0);
      await this.#noteOptions(host.id, network, spec, context);
      if (!goesWithLastUser(network)) return { network };
      const key = keys.usedNetworks(host.id, engine);
      const list = await store.get(key, { context });
      const used = list === undefined ? [] : parseValue<string[]>(list);
      if (!used.includes(network.id)) await this.#write(key, [...used, network.id], context);
      return { network };
    });
  }

  /**
   * Throws `network_differs` if the change contradicts the `driver_opts` of a host that has
   * containers in the network. The project could then not be created again.
   */
  async demandAgrees(reference: string, change: NetworkChange, context: RequestContext) {
    const { view, store } = this.options;
    const { id, name } = await view.findNetwork(reference, context.deadline);
    for (const host of view.state.hostsOf(id).ids(['containers', 'stopped'])) {
      const stored = await store.get(keys.declaredOptions(host), { context });
      const { given = {} } = (stored && declaredOptionsSchema.parse(parseValue(stored))[id]) ?? {};
      for (const [option, asked] of Object.entries(change)) {
        if (given[option] === undefined || given[option] === asked) continue;
        const flag = updateFlagOf(option as keyof HostOptions, asked ?? 'auto');
        const message = `The driver_opts of a project on ${view.state.host(host)?.name ?? host} set ${option} to ${given[option]}. Follow them in the file, or change them and run: skein network update ${name} ${flag}`;
        throw new SkeinError('network_differs', message, { field: option });
      }
    }
  }

  /** Replaces the engine's list. */
  async use(
    { host, engine, networks }: ParsedRequestOf<typeof useNetworksContract>,
    context: RequestContext,
  ): Promise<Record<string, never>> {
    await this.#mutex.pass(() => this.#write(keys.usedNetworks(host, engine), networks, context));
    this.#settledRevision = undefined;
    await this.deleteUnused();
    this.options.onList?.();
    return {};
  }

  /** Never rejects. */
  deleteUnused(): Promise<void> {
    const { view, logger } = this.options;
    return this.#mutex.pass(async () => {
      if (view.isRestored || view.revision === this.#settledRevision) return;
      this.#settledRevision = view.revision;
      try {
        for (const network of await this.#unused()) await this.#delete(network);
      } catch (thrown) {
        this.#settledRevision = undefined;
        logger.failed('delete an unused network', { error: String(thrown) });
      }
    });
  }

  async #create(host: string, spec: NetworkSpec, context: RequestContext): Promise<void> {
    const { view, messenger, demandDeclares } = this.options;
    await demandDeclares?.(host, context);
    const created = await messenger
      .request(createNetworkContract, spec, { context })
      .catch(undefinedIf('network_name_taken'));
    if (created !== undefined) await view.demandReached(created.revision, context.deadline);
  }

  async #noteOptions(
    host: string,
    network: NetworkRecord,
    spec: NetworkSpec,
    context: RequestContext,
  ): Promise<void> {
    const { store, view } = this.options;
    const key = keys.declaredOptions(host);
    const stored = await store.get(key, { context });
    const before = declaredOptionsSchema.parse(stored === undefined ? {} : parseValue(stored));
    // An operator's network may serve several projects, so an absent option has not been removed.
    const earlier = goesWithLastUser(network) ? before[network.id] : undefined;
    const all = Object.entries({ ...before, [network.id]: nextDeclared(earlier, spec) });
    const after = Object.fromEntries(
      all.filter(
        ([id, { given, removed }]) =>
          view.state.network(id) && Object.keys({ ...given, ...removed }).length > 0,
      ),
    );
    if (JSON.stringify(after) !== JSON.stringify(before)) await this.#write(key, after, context);
  }

  /** Deletes the key if the value is empty. */
  async #write(key: string, value: object, context: RequestContext): Promise<void> {
    const { store, fence } = this.options;
    const isEmpty = Object.keys(value).length === 0;
    const change = isEmpty ? ({ type: 'delete', key } as const) : put(key, value);
    const { succeeded } = await store.txn({ compare: [fence()], success: [change] }, { context });
    if (!succeeded) throw new SkeinError('unavailable', 'Another registry has become active');
  }

  async #unused(): Promise<NetworkEntry[]> {
    const { view, store } = this.options;
    const empty = view.state
      .networks()
      .filter((each) => goesWithLastUser(each) && view.state.endpointsOf(each.id).size === 0);
    if (empty.length === 0) return [];
    const { kvs } = await readAll(store, { prefix: keys.allUsedNetworks }, {});
    const used = new Set(kvs.flatMap((kv) => parseValue<string[]>(kv)));
    const unused = empty.filter(({ id }) => !used.has(id));
    if (unused.length === 0) return [];
    const records = await readAll(store, { prefix: keys.networks }, {});
    const versions = new Map(records.kvs.map(({ key, version }) => [key, version]));
    return unused.filter(
      ({ id }) => !hasAdditions(view.state, id, versions.get(keys.network(id)) ?? 1),
    );
  }

  async #delete({ id, name, labels, revision: readAt }: NetworkEntry): Promise<void> {
    const { view, messenger, logger } = this.options;
    try {
      const request = { network: id, ifRevisions: [readAt] };
      const { revision } = await messenger.request(deleteNetworkContract, request);
      await view.reached(revision, viewTimeoutMs);
      const facts = { network: name, dockerNetwork: labels[dockerNetworkLabel] };
      logger.info(facts, 'deleted a network that no host uses');
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      // A host has not unplugged its last endpoint yet.
      if (code === 'network_in_use') this.#settledRevision = undefined;
      else if (code !== 'network_not_found') throw thrown;
    }
  }
}
