// Attaching with a store in memory and simulated agents.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, SkeinError } from '@skein/contracts';
import { settled } from '../../test/records';
import { refusalOf } from '../../test/refusal';
import { context, World } from '../../test/world';

let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  for (const id of ['h1', 'h2', 'h3']) await world.host(id);
});
afterEach(() => world.close());

describe('attach', () => {
  it('returns when every live host of the network has programmed it, and sends other hosts nothing', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    const { endpoints, revision, behind } = await world.attach('web', 'h2', { name: 'b' });
    expect(behind).toEqual([]);
    expect(endpoints[0]).toMatchObject({ name: 'b', host: 'h2', revision });
    for (const id of ['h1', 'h2']) {
      expect(world.agent(id).kept.get('endpoints', endpoints[0]!.id)?.addresses).toEqual([
        '10.1.0.3/16',
      ]);
      expect(world.agent(id).programmed).toBe(revision);
    }
    expect(world.agent('h3').kept.toShare().networks).toEqual([]);
    expect(world.agent('h3').pushes).toBe(1);
  });

  it('lists hosts that are behind', async () => {
    await world.attach('web', 'h1');
    world.agent('h1').isSilent = true;
    const { behind } = await world.attach('web', 'h2');
    expect(behind).toEqual(['h1']);
  });

  it('returns the faults of its own endpoints only', async () => {
    const fault = { endpointId: '00000001-endpoint', code: 'sandbox_not_found', message: 'gone' };
    world.agent('h1').faults = [fault, { ...fault, endpointId: 'another' }];
    const { faults } = await world.attach('web', 'h1');
    expect(faults).toEqual([fault]);
  });

  it('reports a host that failed to program the network without waiting for it, with the reason', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    await world.network('n2', 'lab', { vni: 77 });
    const { vni } = world.view.state.network('n1')!;
    const fault = { code: 'program_failed', message: 'RTNETLINK answers: Permission denied' };
    world.agent('h1').faults = [{ vni, ...fault }];
    world.agent('h2').faults = [{ vni, ...fault }];
    const { behind, hostFaults, faults } = await world.attach('web', 'h2', { name: 'b' });
    expect({ behind, faults }).toEqual({ behind: ['h1', 'h2'], faults: [] });
    expect(hostFaults).toEqual(['h1', 'h2'].map((host) => ({ host, ...fault })));
    expect(await world.attach('lab', 'h1')).toMatchObject({ behind: [], faults: [] });
    const { queries } = world.domain;
    expect(queries.host(world.view.state.host('h1')!).faults).toEqual([
      { network: 'web', ...fault },
    ]);
    const [a, c] = ['a', 'ep-00000003'].map((name) =>
      queries.endpoint([...world.view.state.endpoints()].find((each) => each.name === name)!),
    );
    expect(a?.faults).toEqual([{ endpointId: a?.id, ...fault }]);
    expect(c?.faults).toBeUndefined();
  });

  it('generates a name for an endpoint without one', async () => {
    const { endpoints } = await world.attach('web', 'h1');
    expect(endpoints[0]?.name).toBe('ep-00000001');
  });

  it('generates other names for ids that begin alike, also in one request, but never replaces a given name', async () => {
    const attach = async (endpointIds: string[], fields: object = {}) => {
      const endpoints = endpointIds.map(() => ({ host: 'h1', ...fields }));
      const request = { network: 'web', endpoints, endpointIds, waitMs: 0 };
      const attached = await world.domain.attachments.create(request, context());
      return attached.endpoints.map(({ name }) => name);
    };
    const long = expect.stringMatching(/^ep-[0-9a-f]{12}$/);
    expect(await attach(['frontend-1'])).toEqual(['ep-frontend']);
    expect(await attach(['frontend-2'])).toEqual([long]);
    expect(await attach(['database-1', 'database-2'])).toEqual([long, long]);
    for (const given of [{ name: 'ep-frontend' }, { aliases: ['ep-frontend'] }]) {
      expect((await refusalOf(attach(['other'], given))).code).toBe('endpoint_name_taken');
    }
  });

  it('attaches 2,000 endpoints at once with different addresses, in few commits', async () => {
    const before = world.store.revision;
    const names = Array.from({ length: 2_000 }, (_, index) => `e${index}`);
    const attached = await Promise.all(names.map((name) => world.attach('web', 'h1', { name })));
    const addresses = attached.flatMap(({ endpoints }) => endpoints.flatMap((e) => e.addresses));
    expect(new Set(addresses).size).toBe(2_000);
    expect(world.store.revision - before).toBeLessThan(20);
    expect(world.agent('h1').kept.toShare().endpoints).toHaveLength(2_000);
  });

  it('writes address and endpoint at one revision', async () => {
    const { endpoints, revision } = await world.attach('web', 'h1', { name: 'a' });
    const { kvs } = await world.store.range({ key: keys.addresses('n1'), prefix: true });
    expect(kvs.at(-1)?.modRevision).toBe(revision);
    const stored = await world.store.get(keys.endpoint('n1', endpoints[0]!.id));
    expect({ ...JSON.parse(stored!.value), revision: stored!.modRevision }).toEqual(endpoints[0]);
  });

  it('returns the same endpoints when repeated with the same ids, even if the host is drained by then', async () => {
    const request = {
      network: 'web',
      endpoints: [{ host: 'h1' }],
      endpointIds: ['x'],
      waitMs: 100,
    };
    const first = await world.domain.attachments.create(request, context());
    await world.domain.registry.drain({ host: 'h1', isDraining: true }, context());
    const again = await world.domain.attachments.create(request, context());
    expect(again.endpoints).toEqual(first.endpoints);
    expect((await refusalOf(world.attach('web', 'h1'))).code).toBe('host_draining');
  });

  it('gives a name to one of two endpoints, and holds no address for the other', async () => {
    const results = await Promise.allSettled([
      world.attach('web', 'h1', { name: 'front' }),
      world.attach('web', 'h2', { name: 'front' }),
    ]);
    const [kept] = results.flatMap((each) =>
      each.status === 'fulfilled' ? each.value.endpoints : [],
    );
    const [refused] = results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
    expect(refused).toMatchObject({
      code: 'endpoint_name_taken',
      field: 'endpoints.0.name',
      facts: { name: 'front', holder: kept?.id },
    });
    expect((await world.store.range({ key: keys.addresses('n1'), prefix: true })).count).toBe(2);
  });

  it('attaches all or none', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    const endpoints = [
      { host: 'h1', name: 'b' },
      { host: 'h1', name: 'c', aliases: ['a'] },
    ];
    const refusal = await refusalOf(
      world.domain.attachments.create({ network: 'web', endpoints, waitMs: 100 }, context()),
    );
    expect(refusal).toMatchObject({ code: 'endpoint_name_taken', field: 'endpoints.1.aliases.0' });
    const { kvs } = await world.store.range({ key: keys.endpoints('n1'), prefix: true });
    expect(kvs).toHaveLength(1);
  });

  it('attaches endpoints on a hundred hosts at once', async () => {
    const hosts = Array.from({ length: 100 }, (_, index) => `h${index + 10}`);
    await Promise.all(hosts.map((id) => world.host(id)));
    const endpoints = hosts.map((host) => ({ host }));
    const request = { network: 'web', endpoints, waitMs: 0 };
    const made = await world.domain.attachments.create(request, context());
    expect(made.endpoints).toHaveLength(100);
  });

  it('refuses unknown networks and hosts, and hosts that are down', async () => {
    await world.domain.registry.takeDown([{ host: 'h3', reason: 'test' }]);
    expect((await refusalOf(world.attach('db', 'h1'))).code).toBe('network_not_found');
    expect((await refusalOf(world.attach('web', 'h9'))).code).toBe('host_not_found');
    const refusal = await refusalOf(world.attach('web', 'h3'));
    expect(refusal).toMatchObject({ code: 'host_not_up', field: 'endpoints.0.host' });
    expect(world.ipam.commands).toEqual([]);
  });

  it('returns the error of ipam', async () => {
    world.ipam.refusal = new SkeinError('pool_exhausted', 'Full', { facts: { used: 3 } });
    const refusal = await refusalOf(world.attach('web', 'h1'));
    expect(refusal).toMatchObject({ code: 'pool_exhausted', facts: { used: 3 } });
  });

  it('has an unknown outcome if the store does not report the endpoint in time', async () => {
    const late = new SkeinError('deadline_exceeded', 'Late');
    world.ipam.refusal = new SkeinError('unavailable', 'none');
    const { get } = world.store;
    world.store.get = () => Promise.reject(late);
    const request = { network: 'web', endpoints: [{ host: 'h1' }], endpointIds: ['x'], waitMs: 0 };
    const refusal = await refusalOf(world.domain.attachments.create(request, context()));
    world.store.get = get;
    expect(refusal.code).toBe('unknown_outcome');
  });

  describe('sent again while an earlier attempt is in progress', () => {
    const attach = (endpoints: { host: string; name: string }[], isRepeated = false) => {
      const endpointIds = endpoints.map(({ name }) => `id-${name}`);
      const request = { network: 'web', endpoints, endpointIds, waitMs: 0 };
      return world.domain.attachments.create(request, { ...context(), isRepeated });
    };

    it('attaches nothing once the later attempt was refused', async () => {
      let arrive = (): void => undefined;
      const isLate = new Promise<void>((resolve) => (arrive = resolve));
      const isSent = new Promise<void>((sent) => {
        world.ipam.before = () => (sent(), isLate);
      });
      const first = refusalOf(attach([{ host: 'h1', name: 'a' }]));
      await isSent;
      world.ipam.before = () => undefined;
      await world.domain.registry.drain({ host: 'h1', isDraining: true }, context());
      const second = await refusalOf(attach([{ host: 'h1', name: 'a' }], true));
      expect(second.code).toBe('host_draining');
      await world.domain.registry.drain({ host: 'h1', isDraining: false }, context());
      arrive();
      expect((await first).code).toBe('endpoint_gone');
      expect([...world.view.state.endpoints()]).toEqual([]);
    });

    // The client may have got the first answer. Not every repetition is known as one: ipam repeats commands too.
    it.each([true, false])('keeps the rest of a partly detached batch (known: %s)', async (is) => {
      const endpoints = [
        { host: 'h1', name: 'a' },
        { host: 'h2', name: 'b' },
      ];
      await attach(endpoints);
      await world.domain.registry.takeDown([{ host: 'h1', reason: 'test' }]);
      await world.domain.detachments.delete(
        { network: 'web', endpoint: 'a', waitMs: 0 },
        context(),
      );
      expect((await refusalOf(attach(endpoints, is))).code).toBe('endpoint_gone');
      expect([...world.view.state.endpoints()]).toMatchObject([{ name: 'b' }]);
    });

    it('keeps the endpoint if the other attempt succeeds just before the refusal', async () => {
      const endpoints = [{ host: 'h1', name: 'a' }];
      await world.domain.registry.drain({ host: 'h1', isDraining: true }, context());
      world.ipam.before = async () => {
        world.ipam.before = () => undefined;
        await world.domain.registry.drain({ host: 'h1', isDraining: false }, context());
        await attach(endpoints);
      };
      expect((await attach(endpoints, true)).endpoints).toMatchObject([{ name: 'a' }]);
      expect([...world.view.state.endpoints()]).toMatchObject([{ name: 'a' }]);
    });
  });

  describe('with an idempotency key', () => {
    const digest = (letter: string) => letter.repeat(64);
    const keyed = (name: string, request = 'a') => {
      const once = { key: digest('f'), request: digest(request), lease: 'hour' };
      const endpoints = [{ host: 'h1', name }];
      return world.domain.attachments.create(
        { network: 'web', endpoints, once, waitMs: 100 },
        context(),
      );
    };
    beforeEach(() => world.store.grantLease({ lease: 'hour', ttlMs: 60_000 }));

    it('attaches one endpoint for repeated and concurrent requests', async () => {
      const made = await Promise.all([keyed('a'), keyed('a'), keyed('a')]);
      const later = await keyed('a');
      const ids = [...made, later].map(({ endpoints }) => endpoints[0]!.id);
      expect(new Set(ids).size).toBe(1);
      expect(later.isReplayed).toBe(true);
      expect((await refusalOf(keyed('a', 'b'))).code).toBe('idempotency_key_reused');
      await world.domain.detachments.delete(
        { network: 'web', endpoint: 'a', waitMs: 100 },
        context(),
      );
      expect((await refusalOf(keyed('a'))).code).toBe('endpoint_gone');
    });

    it('returns the reason of a refusal even if the store is full', async () => {
      const { txn } = world.store;
      world.ipam.refusal = new SkeinError('pool_exhausted', 'No address is free');
      world.store.txn = () => Promise.reject(new SkeinError('no_space', 'Full'));
      const refusal = await refusalOf(keyed('a'));
      world.store.txn = txn;
      expect(refusal.code).toBe('pool_exhausted');
    });

    it('gives overlapping attempts the same refusal', async () => {
      world.ipam.refusal = new SkeinError('pool_exhausted', 'No address is free');
      const refusals = await Promise.all([1, 2, 3].map(() => refusalOf(keyed('a'))));
      expect(refusals.map(({ code }) => code)).toEqual(Array(3).fill('pool_exhausted'));
    });

    it.each([
      ['its repetition', 'a', 'pool_exhausted'],
      ['another request with its key', 'c', 'request_superseded'],
    ])('attaches nothing for a late request after the refusal of %s', async (_, request, code) => {
      let arrive = (): void => undefined;
      const isLate = new Promise<void>((resolve) => (arrive = resolve));
      const isSent = new Promise<void>((sent) => {
        world.ipam.before = () => (sent(), isLate);
      });
      const late = refusalOf(keyed('a'));
      await isSent;
      world.ipam.before = () => undefined;
      world.ipam.refusal = new SkeinError('pool_exhausted', 'No address is free');
      for (let asked = 0; asked < 2; asked += 1) {
        expect((await refusalOf(keyed('a', request))).code).toBe('pool_exhausted');
      }
      world.ipam.refusal = undefined;
      arrive();
      expect((await late).code).toBe(code);
      expect([...world.view.state.endpoints()]).toEqual([]);
      expect((await keyed('a', 'b')).endpoints).toMatchObject([{ name: 'a' }]);
    });
  });

  it('tries again if the host’s record has changed, and refuses a host that went down', async () => {
    let changes = 0;
    world.ipam.before = async () => {
      if (changes++ > 0) return;
      await world.domain.registry.drain({ host: 'h1', isDraining: true }, context());
      await world.domain.registry.drain({ host: 'h1', isDraining: false }, context());
    };
    expect((await world.attach('web', 'h1')).endpoints).toHaveLength(1);
    expect(changes).toBe(2);
    world.ipam.before = async () => {
      await world.domain.registry.takeDown([{ host: 'h1', reason: 'test' }]);
    };
    expect((await refusalOf(world.attach('web', 'h1'))).code).toBe('host_not_up');
  });

  it('returns the committed endpoints even if its view does not receive them in time', async () => {
    await world.attach('web', 'h1');
    world.view.reached = async () => false;
    world.view.advance = () => undefined;
    world.view.progress = () => undefined;
    const { endpoints, behind } = await world.attach('web', 'h2', { name: 'b' });
    expect(endpoints).toMatchObject([{ name: 'b', host: 'h2', addresses: ['10.1.0.3/16'] }]);
    expect(behind).toEqual(['h1', 'h2']);
    // The view does not know yet that h2 has joined the network.
    expect((await world.attach('web', 'h3')).behind).toEqual(['h1', 'h2', 'h3']);
  });

  it('lists hosts that have not answered when the replica stops being active', async () => {
    world.agent('h1').isSilent = true;
    const attaching = world.attach('web', 'h1');
    await settled();
    world.domain.feeds.stop();
    expect((await attaching).behind).toEqual(['h1']);
    expect((await world.attach('web', 'h1')).behind).toEqual(['h1']);
    // The next registry updates a host that comes up later.
    await world.host('h4');
    expect((await world.attach('web', 'h4')).behind).toEqual(['h1', 'h4']);
  });

  it('lists the endpoint’s own host as behind if it goes down before it has plugged in the endpoint', async () => {
    await world.attach('web', 'h2');
    world.agent('h1').isSilent = true;
    const attaching = world.attach('web', 'h1');
    await settled();
    await world.domain.registry.takeDown([{ host: 'h1', reason: 'rebooted' }]);
    expect((await attaching).behind).toEqual(['h1']);
  });

  it('lists the host as behind if it has rebooted, since this released the endpoint', async () => {
    const { view } = world;
    const reached = view.reached.bind(view);
    view.reached = async (...asked) => {
      view.reached = reached;
      await reached(...asked);
      await world.host('h1', { bootId: 'boot-2' });
      return true;
    };
    const { endpoints, behind } = await world.attach('web', 'h1');
    expect(view.state.endpoint(endpoints[0]!.id)).toBeUndefined();
    expect(view.state.host('h1')?.state).toBe('up');
    expect(behind).toEqual(['h1']);
  });

  it('finds a network that its view does not contain yet', async () => {
    await world.network('n2', 'db');
    const { endpoints } = await world.attach('db', 'h1');
    expect(endpoints[0]?.networkId).toBe('n2');
  });
});

describe('a replica that is replaced before its command arrives', () => {
  beforeEach(async () => {
    await world.attach('web', 'h1', { name: 'a' });
    world.ipam.before = async () => {
      world.ipam.before = () => undefined;
      await world.takeOver();
    };
  });

  it('attaches nothing, and refers the request to the active one', async () => {
    const replaced = world.domain.attachments;
    const endpoints = [{ host: 'h1', name: 'b' }];
    const request = { network: 'web', endpoints, endpointIds: ['x'], waitMs: 100 };
    expect((await refusalOf(replaced.create(request, context()))).code).toBe('not_leader');
    expect(await world.store.get(keys.endpoint('n1', 'x'))).toBeUndefined();
    const made = await world.domain.attachments.create(request, context());
    expect(made.endpoints).toMatchObject([{ id: 'x', name: 'b' }]);
  });

  it('detaches nothing', async () => {
    const request = { network: 'web', endpoint: 'a', waitMs: 100, command: 'c1' };
    const late = world.domain.detachments.delete(request, context());
    expect((await refusalOf(late)).code).toBe('not_leader');
    expect((await world.store.range({ key: keys.endpoints('n1'), prefix: true })).count).toBe(1);
    await world.domain.detachments.delete(request, context());
    expect((await world.store.range({ key: keys.endpoints('n1'), prefix: true })).count).toBe(0);
  });
});
