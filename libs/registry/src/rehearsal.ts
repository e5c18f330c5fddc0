// A copy of the cluster's state in memory, with a registry and an ipam of its own. They carry out
// requests with the classes that carry out real ones, so they refuse the same. Nothing reaches the
// real store or a host: every host that is up counts as following at once.

import { addSubnet, AddressRouter, changeNetwork, NetworkCatalog } from '@skein/address-service';
import type { Time } from '@skein/basics';
import * as contracts from '@skein/contracts';
import { keys, SkeinError, stateRoot } from '@skein/contracts';
import type { Contract, KeyValue, ParsedRequestOf, ReplyOf, RequestOf } from '@skein/contracts';
import { cidr } from '@skein/ip';
import { parseBody, silentLogger as logger, type RequestContext } from '@skein/messaging';
import { InMemoryStore, readAll, type Store } from '@skein/store-client';
import { domainOf, type Domain } from './domain';
import { Feeds, type Programmed } from './feeds/feeds';
import { FreshView } from './state/fresh-view';
import { StoreFollower } from './state/store-follower';

export interface RehearsalOptions {
  readonly poolSettings: ReplyOf<typeof contracts.poolSettingsContract>;
  readonly time: Time;
  readonly randomHex: () => string;
  /** The request that the rehearsal serves. Its deadline applies to the whole rehearsal. */
  readonly context: RequestContext;
}

/** So many records are loaded at once, since the process serves other requests meanwhile. */
const recordsPerBatch = 500;
/** Longer than any deadline, so that no actor loses its activation. */
const activationTtlMs = 600_000;

class ConfirmingFeeds extends Feeds {
  override async programmed(): Promise<Programmed> {
    return { behind: [], faults: [] };
  }
}

export class Rehearsal {
  readonly store: Store = new InMemoryStore();
  readonly #handlers = new Map<Contract, (request: never) => Promise<unknown>>();
  readonly #follower: StoreFollower;
  readonly #router: AddressRouter;
  readonly #domain: Domain;

  constructor(private readonly options: RehearsalOptions) {
    const { store } = this;
    const { poolSettings, time, randomHex, context } = options;
    const messenger = { request: this.request };
    const view = new FreshView({ store, time, logger });
    this.#follower = new StoreFollower(
      { store, time, logger },
      {
        onState: (revision, kvs) => view.reset(revision, kvs),
        onEvents: (revisions) => view.advance(revisions),
        onProgress: (revision) => view.progress(revision),
        resumeAt: () => undefined,
        onGap: () => undefined,
      },
    );
    const pools = {
      pools: poolSettings.pools.map((pool) => ({ ...pool, cidr: cidr(pool.cidr) })),
      excluded: poolSettings.excluded.map((text) => cidr(text)),
    };
    const catalog = new NetworkCatalog(store, pools, time, randomHex);
    const router = new AddressRouter({
      store,
      messenger,
      serveActor: () => () => undefined,
      networkIdOf: async (id) => id,
      replica: 'rehearsal',
      restMs: poolSettings.restMs,
      activationTtlMs,
      logger,
      time,
    });
    this.#router = router;
    const program = () => Promise.reject(new Error('a rehearsal programs no host'));
    // The copy has no activation of a registry, so this always holds.
    const key = keys.actor('registry', 'rehearsal');
    this.#domain = domainOf(
      {
        config: { holdDownMs: 0 },
        messenger,
        logger,
        store,
        view,
        send: (network, command) => router.command({ network, command }, context),
        program,
        feeds: new ConfirmingFeeds({ view, program, time, logger }),
        time,
        ids: { id: randomHex },
      },
      () => ({ key, target: 'createRevision', operator: '=', value: 0 }),
    );
    // The rehearsal advances the stages itself, without their pauses.
    this.#domain.stages.stop();
    this.#serveIpam(catalog);
    this.#serveRegistry();
    this.#serveAgents();
  }

  /** Copies the state at one revision. Keys with a lease belong to the real processes. */
  async load(source: Pick<Store, 'range'>): Promise<void> {
    const { kvs } = await readAll(source, { prefix: stateRoot }, { context: this.options.context });
    const lasting = kvs.filter(({ lease }) => lease === undefined);
    // The view gets networks and hosts before the records that name them, as from the real store.
    const isFirst = ({ key }: KeyValue) =>
      key.startsWith(keys.networks) || key.startsWith(keys.hosts);
    const records = [...lasting.filter(isFirst), ...lasting.filter((kv) => !isFirst(kv))];
    await this.#follower.start();
    for (let start = 0; start < records.length; start += recordsPerBatch) {
      const batch = records.slice(start, start + recordsPerBatch);
      await Promise.all(batch.map(({ key, value }) => this.store.put({ key, value })));
      await this.#endBatch();
    }
  }

  /** Answers a request as its service would. */
  readonly request = async <C extends Contract>(contract: C, body: RequestOf<C>) => {
    const handler = this.#handlers.get(contract);
    if (handler === undefined)
      throw new SkeinError('unavailable', `A rehearsal does not serve ${contract.verb}`);
    const sent: unknown = JSON.parse(JSON.stringify(body));
    return (await handler(parseBody(contract.request, sent, 'The request') as never)) as ReplyOf<C>;
  };

  /** Does what the registry does by itself between two requests. */
  async settle(): Promise<void> {
    const { view, stages, portLabels } = this.#domain;
    await this.#endBatch();
    let before: number;
    do {
      before = view.revision;
      await stages.advanceAll();
    } while (view.revision > before);
    // A label of the same service may ask for a port that the request has closed.
    if (view.hasPublishLabels) await portLabels.settle();
  }

  async close(): Promise<void> {
    this.#domain.commands.stop();
    this.#follower.stop();
    await this.#router.stop();
  }

  /** The copy answers without any I/O, so other work would wait until the rehearsal is over. */
  async #endBatch(): Promise<void> {
    const { time, context } = this.options;
    await new Promise<void>((resolve) => time.soon(resolve));
    if (context.deadline.remainingMs() > 0) return;
    throw new SkeinError('deadline_exceeded', 'Timed out while checking the plan');
  }

  #serve<C extends Contract>(
    contract: C,
    handler: (request: ParsedRequestOf<C>, context: RequestContext) => Promise<unknown>,
  ): void {
    this.#handlers.set(contract, (request) => handler(request, this.options.context));
  }

  #serveIpam(catalog: NetworkCatalog): void {
    const ipam = { catalog, router: this.#router };
    this.#serve(contracts.rangeContract, (request) => this.store.range(request));
    this.#serve(contracts.createNetworkContract, (...given) => catalog.create(...given));
    this.#serve(contracts.deleteNetworkContract, (...given) => catalog.delete(...given));
    this.#serve(contracts.networkDefaultsContract, (...given) => catalog.defaults(...given));
    this.#serve(contracts.changeNetworkContract, (...given) => changeNetwork(ipam, ...given));
    this.#serve(contracts.addSubnetContract, (...given) => addSubnet(ipam, ...given));
    this.#serve(contracts.actorReloadContract, ({ network }) => ipam.router.reload(network));
  }

  #serveRegistry(): void {
    const { registry, networkUpdates, policies, services, ports, devices, dnsRecords } =
      this.#domain;
    this.#serve(contracts.updateHostContract, (...given) => registry.update(...given));
    this.#serve(contracts.updateNetworkContract, async (request, context) => {
      // Only a plan is refused for this: `skein network update` is the way to change such an
      // option.
      await this.#domain.declaredNetworks.demandAgrees(request.network, request.change, context);
      return networkUpdates.update({ ...request, waitMs: 0 }, context);
    });
    this.#serve(contracts.addDeviceContract, (...given) => devices.add(...given));
    this.#serve(contracts.removeDeviceContract, (request, context) =>
      devices.remove({ ...request, waitMs: 0 }, context),
    );
    this.#serve(contracts.changeRecordsContract, (...given) => dnsRecords.change(...given));
    this.#serve(contracts.changePolicyContract, (...given) => policies.change(...given));
    this.#serve(contracts.declareServiceContract, (...given) => services.declare(...given));
    this.#serve(contracts.updateServiceContract, (...given) => services.update(...given));
    this.#serve(contracts.withdrawServiceContract, (...given) => services.withdraw(...given));
    this.#serve(contracts.publishPortsContract, (...given) => ports.publish(...given));
    this.#serve(contracts.unpublishPortsContract, (...given) => ports.unpublish(...given));
  }

  #serveAgents(): void {
    const { view } = this.#domain;
    this.#serve(contracts.deviceKeyContract, async () => ({ publicKey: `${'A'.repeat(43)}=` }));
    this.#serve(contracts.tunnelStatusContract, async () => ({ unreached: [] }));
    this.#serve(contracts.releaseKeptContract, async ({ endpointId }, context) => {
      const network = view.state.kept(endpointId)?.networkId;
      if (network === undefined) return { isReleased: true };
      const cause = { request: context.requestId, at: this.options.time.wallMs() };
      const detach = { kind: 'detach', isSilent: true, isFinal: true, cause } as const;
      const command = { ...detach, endpointIds: [endpointId] };
      await this.#router.command({ network, command }, context);
      return { isReleased: true };
    });
  }
}
