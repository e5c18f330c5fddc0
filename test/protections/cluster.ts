// The scene of the table of protections: a `World` with join tokens, the gateway's tokens and the
// command line's plan for a restore. The agents report the shares that they have got.

import { createHash } from 'node:crypto';
import {
  agentStatusContract,
  createNetworkContract,
  deleteNetworkContract,
  keys,
  networkSpecSchema,
  releaseKeptContract,
  reportEndpointsContract,
  reportServicesContract,
  tunnelStatusContract,
  SkeinError,
  stateRoot,
  type KeyValue,
  type NetworkChange,
  type NetworkRecord,
  type ShareEndpoint,
} from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { JoinService, Managers } from '@skein/registry';
import { newestProtocol, Store } from '@skein/store';
import { readAll } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { recordsOfCluster, type Records } from '../../apps/cli/src/backup/restore-records';
import { AccessList } from '../../apps/gateway/src/access/access-list';
import { configuredAuthor, type Caller } from '../../apps/gateway/src/access/tokens';
import type { RouteContext } from '../../apps/gateway/src/routes/route';
import { TokenCache } from '../../apps/gateway/src/access/token-cache';
import { settled } from '../../libs/registry/test/records';
import { context, features, keyOf, newId, World } from '../../libs/registry/test/world';

/** As Compose declares it on h1. */
const shop = { name: 'shop', labels: { 'skein.docker-network': 'shop' } };
const fence = () => ({ key: '/fence', target: 'version', operator: '=', value: 0 }) as const;

export const root: Caller = {
  id: 'configured/authority',
  name: 'authority',
  role: 'admin',
  author: configuredAuthor('authority'),
  isConfigured: true,
};

export class Cluster {
  /** By host: what it reports besides its share. */
  readonly forged = new Map<string, ShareEndpoint[]>();
  /** What a row has to remember, such as a token. */
  noted = '';
  /** The options of the network in the Compose file. */
  composeFile: object = {};
  world!: World;
  tokens!: TokenCache;
  access!: AccessList;
  joins!: JoinService;
  managers!: Managers;

  static async open(): Promise<Cluster> {
    const cluster = new Cluster();
    await cluster.#start();
    for (const id of ['h1', 'h2']) await cluster.addHost(id);
    await cluster.managers.record([{ id: 'h1', address: '192.0.2.1' }]);
    await cluster.composeUp();
    return cluster;
  }

  async close(): Promise<void> {
    this.tokens.close();
    await this.world.close();
  }

  get shop(): NetworkRecord {
    return this.world.view.network('shop')!;
  }

  /** Returns a new admin token. */
  async token(name: string, by: Caller): Promise<string> {
    return (await this.tokens.create({ name, role: 'admin' }, { ...by, requestId: 'r' })).token;
  }

  device(name: string, { author }: Caller, labels = {}): Promise<unknown> {
    const device = { name, publicKey: keyOf(name), host: 'h1', labels, waitMs: 300 };
    return this.world.domain.devices.add({ network: 'shop', ...device }, { ...context(), author });
  }

  /** The context of a route for `access`. */
  as(caller: Caller): Pick<RouteContext, 'ask' | 'caller' | 'requestId' | 'newId'> {
    const ask = ({ verb }: { verb: string }, body: never) => {
      const { devices, deviceViews } = this.world.domain;
      const asked = { ...context(), author: caller.author };
      if (verb === 'list-devices') return deviceViews.list(body, asked);
      if (verb === 'list-join-tokens') return this.joins.list(asked, body);
      if (verb === 'revoke-join-token') return this.joins.revoke(body, asked);
      return devices.remove(Object.assign(body, { waitMs: 300 }), asked);
    };
    return { ask: ask as never, caller, requestId: 'r', newId };
  }

  async joinToken(): Promise<{ id: string; token: string }> {
    return this.joins.create({ ttlMs: 3_600_000, uses: 5, declares: true }, context());
  }

  async join(host: string): Promise<void> {
    const { token } = await this.joinToken();
    await this.joins.join({ token, host, publicKey: `key of ${host}` }, context());
    await settled();
  }

  async addHost(id: string): Promise<void> {
    await this.join(id);
    await this.world.host(id, { features });
  }

  async composeUp(): Promise<void> {
    const network = networkSpecSchema.parse({ ...shop, ...this.composeFile });
    await this.world.domain.declaredNetworks.declare({ host: 'h1', network }, context());
  }

  async change(change: NetworkChange): Promise<unknown> {
    const request = { network: 'shop', change, waitMs: 0 };
    const updated = await this.world.domain.networkUpdates.update(request, context());
    await settled();
    return updated;
  }

  /** A store as a backup of this moment loads it. */
  async backUp(): Promise<Store> {
    const { kvs } = await readAll(this.world.store, { prefix: stateRoot });
    const store = Store.create({ protocolVersion: newestProtocol });
    const leases = new Set(kvs.flatMap(({ lease }) => lease ?? []));
    const requests = [
      ...[...leases].map((lease) => ({ type: 'grantLease', lease, ttlMs: 60_000 }) as const),
      ...kvs.map(putOf),
    ];
    store.apply(1, { at: 0, requests });
    return store;
  }

  today(): Promise<Records> {
    const list = async (_route: string, _field: string, { prefix }: { prefix: string }) =>
      (await readAll(this.world.store, { prefix })).kvs;
    return recordsOfCluster({ list } as never);
  }

  /** All services start again on this store, and the agents keep what they have. Returns when the registry has merged their reports. */
  async continueOn(store: Store): Promise<void> {
    await settled();
    const { agents, now } = this.world;
    await this.close();
    await this.#start();
    this.world.now = now;
    for (const [id, agent] of agents) this.world.agents.set(id, agent);
    for (const { lease, ttlMs } of store.leases())
      await this.world.store.grantLease({ lease, ttlMs });
    const found = store.range({ key: stateRoot, prefix: true });
    const kvs = found.ok ? found.reply.kvs.filter(({ key }) => !key.startsWith(keys.actors)) : [];
    await this.world.store.txn({ success: kvs.map(putOf) });
    await settled();
    await eventually(async () => {
      if (this.world.view.isRestored) throw new Error('The merge has not ended');
    });
    await settled();
  }

  /** What `skein doctor` says about restores. */
  async warnings(): Promise<string> {
    const problems = await this.world.problems('restore_unconfirmed');
    return problems.map(({ detail }) => detail).join('\n');
  }

  async #start(): Promise<void> {
    const world = (this.world = await World.open());
    const { store, view } = world;
    const time = { ...systemTime, wallMs: () => world.now };
    const signer = {
      newSecret: newId,
      digest: (secret: string) => createHash('sha256').update(secret).digest('hex'),
      sign: async () => ({ jwt: 'signed', ttlMs: 3_600_000 }),
    };
    this.joins = new JoinService({ store, fence, time, ids: { id: newId }, signer });
    this.managers = new Managers({
      store,
      view,
      consensus: undefined,
      fence,
      time,
      logger: silentLogger,
    });
    this.tokens = new TokenCache({ store, warn: () => undefined });
    this.tokens.start();
    const configured = [{ name: root.name, role: root.role, token: '' }];
    this.access = new AccessList({ store, tokens: this.tokens, configured });
    world.admit = (host, asked) => this.joins.admit(host, asked);
    const { catalog } = world.ipam;
    world.askAgent = (async (contract: unknown, body: never, { instance = '' } = {}) => {
      if (contract === createNetworkContract) return catalog.create(body, context());
      if (contract === deleteNetworkContract) return catalog.delete(body, context());
      const { bootId, kept } = world.agent(instance);
      if (contract === releaseKeptContract) {
        const { id: endpointId, networkId: network } = view.state.kept(body['endpointId'])!;
        const request = { host: instance, network, endpointId, waitMs: 300 };
        await world.domain.ownEndpoints.detach(request, context());
        return { isReleased: true };
      }
      if (contract === agentStatusContract) return { bootId };
      if (contract === tunnelStatusContract) return { keys: [], encrypted: [] };
      if (contract === reportServicesContract) return { services: [] };
      if (contract !== reportEndpointsContract) throw new SkeinError('unavailable', 'No receiver');
      const own = kept.toShare().endpoints.filter(({ host }) => host === instance);
      const forged = this.forged.get(instance) ?? [];
      const others = own.filter(({ id }) => !forged.some((each) => each.id === id));
      return { endpoints: [...others, ...forged] };
    }) as World['askAgent'];
    await settled();
  }
}

const putOf = ({ key, value, lease }: KeyValue) =>
  ({ type: 'put', key, value, ...(lease !== undefined && { lease }) }) as const;
