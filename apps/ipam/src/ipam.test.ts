import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import {
  keys,
  limits,
  SkeinError,
  type AddressRecord,
  type Contract,
  type RequestKey,
} from '@skein/contracts';
import { defaultPools, type SubnetPools } from '@skein/ipam';
import { Deadline, silentLogger, type RequestContext } from '@skein/messaging';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import type { Store } from '@skein/store-client';
import { systemTime } from '@skein/machine';
import { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { ServiceTransport } from '@skein/service-boot';
import { serveControllers } from '../../../lab/simulation/src/serve-controllers';
import { IpamAddressesController } from './addresses.controller';
import { UsageReport } from './usage-report';

type AnyHandler = (request: never, context: RequestContext) => unknown;

/** Request handlers of several replicas in one process, by subject. */
class Bus {
  readonly handlers = new Map<string, AnyHandler>();
  requests = 0;

  listEndpoint(): void {}

  serve(contract: Contract, handler: AnyHandler, { instance }: { instance?: string } = {}) {
    const subject = contract.subject(instance);
    this.handlers.set(subject, handler);
    const stop = async (): Promise<void> => {
      if (this.handlers.get(subject) === handler) this.handlers.delete(subject);
    };
    return { stop };
  }

  async request(
    contract: Contract,
    body: unknown,
    { instance, context }: { instance?: string; context?: RequestContext } = {},
  ): Promise<never> {
    this.requests += 1;
    const subject = contract.subject(instance);
    const handler = this.handlers.get(subject);
    if (handler === undefined) throw new SkeinError('unavailable', 'no handler');
    return (await handler(body as never, { ...(context ?? contextOf()), subject })) as never;
  }
}

function contextOf(timeoutMs = 2_000): RequestContext {
  return { requestId: 'r1', deadline: Deadline.after(timeoutMs), subject: 's' };
}

let store: MemoryStore;
let bus: Bus;
let routers: AddressRouter[];

beforeEach(() => {
  store = createMemoryStore({ now: () => Date.now() });
  bus = new Bus();
  routers = [];
});
afterEach(async () => {
  jest.useRealTimers();
  store.isUnavailable = false;
  await Promise.all(routers.map((router) => router.stop()));
});

function replica(name: string, over: { store?: Store; pools?: SubnetPools; restMs?: number } = {}) {
  const own = over.store ?? store;
  const catalog = new NetworkCatalog(own, over.pools ?? defaultPools, systemTime, () =>
    randomBytes(9).toString('hex'),
  );
  const transport = new ServiceTransport(bus as never);
  const router = new AddressRouter({
    store: own,
    messenger: bus as never,
    serveActor: (networkId) => transport.begin('actor', networkId),
    networkIdOf: async (reference, context) => (await catalog.find(reference, context)).record.id,
    replica: name,
    restMs: over.restMs ?? 30_000,
    activationTtlMs: 60_000,
    logger: silentLogger,
    time: systemTime,
  });
  serveControllers(transport, [new IpamAddressesController(router)]);
  routers.push(router);
  return { catalog, router, usage: new UsageReport(own, catalog) };
}

const spec = (name: string, cidr?: string) => ({
  name,
  ...(cidr === undefined ? {} : { subnets: [{ cidr }] }),
  attachable: true,
  internal: false,
  multicast: false,
  encrypted: false,
  onHostLoss: 'keep' as const,
  labels: {},
});
const request = (endpointId: string, rest: { addresses?: string[] } = {}) => ({
  endpointId,
  host: 'h1',
  ...rest,
});
const codeOf = (promise: Promise<unknown>) =>
  promise.then(
    () => 'accepted',
    (thrown: unknown) => SkeinError.from(thrown).toBody(),
  );

describe('networks', () => {
  it('are found by name and by id, and their names cannot be used again', async () => {
    const { catalog } = replica('a');
    const { network } = await catalog.create(spec('web'), contextOf());
    expect((await catalog.find('web', contextOf())).record).toEqual(network);
    expect((await catalog.find(network.id, contextOf())).record).toEqual(network);
    expect(await codeOf(catalog.create(spec('web'), contextOf()))).toMatchObject({
      code: 'network_name_taken',
      field: 'name',
    });
    expect(await codeOf(catalog.find('a/b', contextOf()))).toMatchObject({
      code: 'network_not_found',
    });
  });

  it('report which network overlaps a new subnet', async () => {
    const { catalog } = replica('a');
    await catalog.create(spec('web', '10.1.0.0/16'), contextOf());
    expect(await codeOf(catalog.create(spec('db', '10.1.2.0/24'), contextOf()))).toMatchObject({
      code: 'subnet_overlap',
      field: 'subnets.0.cidr',
      facts: { cidr: '10.1.2.0/24', overlaps: '10.1.0.0/16', network: 'web' },
    });
  });

  it('get different subnets when two replicas create many at once', async () => {
    const [a, b] = [replica('a'), replica('b')];
    const made = await Promise.all(
      Array.from({ length: 8 }, (_, index) =>
        (index % 2 === 0 ? a : b).catalog.create(spec(`n${index}`), contextOf()),
      ),
    );
    expect(new Set(made.map(({ network }) => network.subnets[0]?.cidr)).size).toBe(8);
    expect(new Set(made.map(({ network }) => network.vni)).size).toBe(8);
  });

  it('are deleted with all their keys, but not while they are in use', async () => {
    const { catalog, router } = replica('a');
    const { network } = await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    const deletion = { network: 'web', force: false };
    expect(await codeOf(catalog.delete(deletion, contextOf()))).toMatchObject({
      code: 'network_in_use',
      facts: { endpoints: 1, names: ['e1'] },
    });
    // The address of a detached endpoint is held a little longer. The deletion waits for that.
    jest.useFakeTimers({ doNotFake: ['setImmediate'] });
    const deleting = catalog.delete(deletion, contextOf());
    await jest.advanceTimersByTimeAsync(100);
    await router.release({ network: 'web', endpointIds: ['e1'] }, contextOf());
    await Promise.all([deleting, jest.advanceTimersByTimeAsync(1_000)]);
    const { kvs } = await store.range({ key: '/skein/', prefix: true });
    expect(kvs.map(({ key }) => key)).toEqual([keys.subnetTable]);
    expect(
      await codeOf(router.allocate({ network: 'web', requests: [request('e2')] }, contextOf())),
    ).toMatchObject({ code: 'network_not_found' });
    expect(network.name).toBe('web');
  });

  it('are deleted by force if their endpoints are on hosts that are down', async () => {
    const { catalog, router } = replica('a');
    await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    const host = (state: string) =>
      store.put({ key: keys.host('h1'), value: JSON.stringify({ id: 'h1', state }) });
    await host('up');
    const deletion = { network: 'web', force: true };
    expect(await codeOf(catalog.delete(deletion, contextOf()))).toMatchObject({
      code: 'network_in_use',
    });
    await host('down');
    expect(await catalog.delete(deletion, contextOf())).toMatchObject({ releasedEndpoints: 1 });
  });

  it('are limited in number', async () => {
    const { catalog } = replica('a');
    await catalog.create(spec('web'), contextOf());
    const others = Array.from({ length: limits.networks - 1 }, (_, at) => ({
      type: 'put' as const,
      key: keys.network(`n${at}`),
      value: '{}',
    }));
    await store.txn({ success: others });
    const refusal = { code: 'limit_reached', field: 'name', facts: { limit: limits.networks } };
    await expect(catalog.create(spec('more'), contextOf())).rejects.toMatchObject(refusal);
    await catalog.delete({ network: 'web', force: false }, contextOf());
    await catalog.create(spec('more'), contextOf());
  });
});

describe('addresses', () => {
  it('requested in one iteration share a transaction and are all different', async () => {
    const { catalog, router } = replica('a');
    await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('warm')] }, contextOf());
    const before = store.revision;
    const replies = await Promise.all(
      Array.from({ length: 100 }, (_, index) =>
        router.allocate({ network: 'web', requests: [request(`e${index}`)] }, contextOf()),
      ),
    );
    const given = replies.flatMap(({ allocations }) => allocations.flatMap((one) => one.addresses));
    expect(new Set(given).size).toBe(100);
    expect(store.revision - before).toBeLessThanOrEqual(3);
  });

  it('stay the same when the request is repeated, also at another replica', async () => {
    const [a, b] = [replica('a'), replica('b')];
    await a.catalog.create(spec('web'), contextOf());
    const first = await a.router.allocate(
      { network: 'web', requests: [request('e1')] },
      contextOf(),
    );
    const again = await b.router.allocate(
      { network: 'web', requests: [request('e1')] },
      contextOf(),
    );
    expect(again.allocations).toEqual(first.allocations);
    expect(first.allocations).toEqual([
      { endpointId: 'e1', addresses: ['10.0.0.2/24'], mac: '02:42:0a:00:00:02' },
    ]);
    // The second replica asked the first one's actor and activated none itself.
    const { kvs } = await store.range({ key: keys.actors, prefix: true });
    expect(kvs.map(({ value }) => (JSON.parse(value) as { replica: string }).replica)).toEqual([
      'a',
    ]);
  });

  it('are allocated although the store refuses another attach of the same batch', async () => {
    const a = replica('a');
    await a.catalog.create(spec('web'), contextOf());
    const attach = (id: string, once?: RequestKey) => {
      const cause = { request: id, at: 1 };
      const named = { id, networkId: 'web', host: 'h1', name: id, aliases: [], labels: {} };
      const endpoints = [{ ...request(id), record: { ...named, created: cause } }];
      const command = { kind: 'attach' as const, endpoints, cause, ...(once && { once }) };
      return a.router.command({ network: 'web', command }, contextOf());
    };
    const digest = 'a'.repeat(64);
    const refused = attach('e1', { key: digest, request: digest, lease: 'none' });
    const [first, other] = await Promise.allSettled([refused, attach('e2')]);
    expect(first).toMatchObject({ reason: { code: 'lease_not_found' } });
    expect(other).toMatchObject({ value: { allocations: [{ endpointId: 'e2' }] } });
  });

  it('are allocated by another replica when the first one has failed and its lease has expired', async () => {
    const a = replica('a');
    await a.catalog.create(spec('web'), contextOf());
    await a.router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    bus.handlers.clear();
    const b = replica('b');
    const waiting = b.router.allocate({ network: 'web', requests: [request('e2')] }, contextOf());
    const { leases } = await store.leases();
    store.expireLease(leases[0]?.lease ?? '');
    const { allocations } = await waiting;
    expect(allocations[0]?.addresses).toEqual(['10.0.0.3/24']);

    // The first replica does not know this yet. Its commit fails at the fence, and it finds the new holder.
    const late = await a.router.allocate(
      { network: 'web', requests: [request('e3')] },
      contextOf(),
    );
    expect(late.allocations[0]?.addresses).toEqual(['10.0.0.4/24']);
    const { kvs } = await store.range({ key: keys.actors, prefix: true });
    expect(kvs[0]?.value).toContain('"b"');
  });

  it('that are in use are refused with their holder', async () => {
    const { catalog, router } = replica('a');
    await catalog.create(spec('web'), contextOf());
    const wanted = { addresses: ['10.0.0.9'] };
    await router.allocate({ network: 'web', requests: [request('e1', wanted)] }, contextOf());
    const refused = router.allocate(
      { network: 'web', requests: [request('e2', wanted)] },
      contextOf(),
    );
    expect(await codeOf(refused)).toMatchObject({
      code: 'address_taken',
      field: 'requests.0.addresses.0',
      facts: { address: '10.0.0.9', holder: 'e1', host: 'h1' },
    });
  });

  it('of a subnet that another replica added are used before the pool counts as exhausted', async () => {
    const [a, b] = [replica('a'), replica('b')];
    const tight = { cidr: '10.0.0.0/29', range: '10.0.0.2/32' };
    await a.catalog.create({ ...spec('web'), subnets: [tight] }, contextOf());
    await a.router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    const more = { network: 'web', requests: [request('e2')] };
    expect(await codeOf(a.router.allocate(more, contextOf()))).toMatchObject({
      code: 'pool_exhausted',
      facts: { total: 6, used: 1, reserved: 1, resting: 0, holders: [{ endpointId: 'e1' }] },
    });
    await b.catalog.addSubnet({ network: 'web', subnet: { cidr: '10.0.1.0/24' } }, contextOf());
    const { allocations } = await a.router.allocate(more, contextOf());
    expect(allocations[0]?.addresses).toEqual(['10.0.1.2/24']);
  });

  it('are read from the store once for all pages of a list, and again when they have changed', async () => {
    const { catalog, router, usage } = replica('a');
    await catalog.create(spec('web', '10.0.0.0/16'), contextOf());
    const requests = Array.from({ length: 30 }, (_, index) => request(`e${index}`));
    await router.allocate({ network: 'web', requests }, contextOf());
    const range = jest.spyOn(store, 'range');
    const wholeReads = () => range.mock.calls.filter(([{ limit }]) => limit === 1_000).length;
    const page = async (cursor?: string) =>
      usage.read({ network: 'web', limit: 10, cursor }, contextOf());
    const first = await page();
    const second = await page(first.cursor);
    expect([first.holders.length, second.holders.length, wholeReads()]).toEqual([10, 10, 1]);
    await router.release({ network: 'web', endpointIds: ['e29'] }, contextOf());
    const third = await page(second.cursor);
    expect(third.subnets[0]).toMatchObject({ used: 29, resting: 1 });
    expect(wholeReads()).toBe(2);
  });

  it('of the largest batch are committed in one transaction', async () => {
    const { catalog, router, usage } = replica('a');
    await catalog.create(spec('web', '10.0.0.0/16'), contextOf());
    const requests = Array.from({ length: 256 }, (_, index) => request(`e${index}`));
    const { allocations } = await router.allocate({ network: 'web', requests }, contextOf());
    expect(allocations).toHaveLength(256);
    const page = await usage.read({ network: 'web', limit: 200 }, contextOf());
    expect(page.subnets[0]).toMatchObject({ total: 65_534, used: 256, reserved: 1, resting: 0 });
    expect(page.holders).toHaveLength(200);
    const rest = { network: 'web', limit: 200, cursor: page.cursor };
    expect((await usage.read(rest, contextOf())).holders).toHaveLength(57);
    const endpointIds = requests.map(({ endpointId }) => endpointId);
    const released = await router.release({ network: 'web', endpointIds }, contextOf());
    expect(released.released).toBe(256);
  });

  it('are stored with their host and request, and rest after their release', async () => {
    const { catalog, router } = replica('a');
    const { network } = await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    const key = keys.address(network.id, '4-0a000002');
    const read = async () => JSON.parse((await store.get(key))?.value ?? '') as AddressRecord;
    expect(await read()).toMatchObject({ state: 'held', host: 'h1', cause: { request: 'r1' } });
    await router.release({ network: 'web', endpointIds: ['e1', 'nobody'] }, contextOf());
    expect(await read()).toMatchObject({ state: 'resting', endpointId: 'e1' });
    const { allocations } = await router.allocate(
      { network: 'web', requests: [request('e2')] },
      contextOf(),
    );
    expect(allocations[0]?.addresses).toEqual(['10.0.0.3/24']);
  });

  it('with an unknown outcome are confirmed by a new activation', async () => {
    let fault: 'none' | 'afterCommit' = 'none';
    const flaky = new Proxy(store, {
      get(target, name) {
        const value = Reflect.get(target, name, target) as unknown;
        if (typeof value !== 'function') return value;
        if (name !== 'txn') return (value as () => unknown).bind(target);
        return async (body: { success?: { type: string }[] }) => {
          const reply = await target.txn(body as never);
          const isWrite = body.success?.some(({ type }) => type === 'put') === true;
          if (fault === 'none' || !isWrite) return reply;
          fault = 'none';
          throw new SkeinError('unknown_outcome', 'answer lost');
        };
      },
    });
    const { catalog, router } = replica('a', { store: flaky });
    const { network } = await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    const place = keys.actor('network', network.id);
    const before = (await store.get(place))?.createRevision ?? 0;
    fault = 'afterCommit';
    const { allocations } = await router.allocate(
      { network: 'web', requests: [request('e2')] },
      contextOf(),
    );
    expect(allocations[0]?.addresses).toEqual(['10.0.0.3/24']);
    expect((await store.get(place))?.createRevision).toBeGreaterThan(before);
    const { kvs } = await store.range({ key: keys.addresses(network.id), prefix: true });
    expect(kvs).toHaveLength(3);
  });

  it('are refused with the store’s error while it is unavailable', async () => {
    const { catalog, router } = replica('a');
    await catalog.create(spec('web'), contextOf());
    await router.allocate({ network: 'web', requests: [request('e1')] }, contextOf());
    store.isUnavailable = true;
    const refused = router.allocate({ network: 'web', requests: [request('e2')] }, contextOf());
    expect(await codeOf(refused)).toMatchObject({ code: 'unavailable' });
  });
});
