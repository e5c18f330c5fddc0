// Endpoints of a host's container engine, with a store in memory and simulated agents.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { jsonBytes, SkeinError, type enrolmentContract, type ReplyOf } from '@skein/contracts';
import { Deadline } from '@skein/messaging';
import { context, World } from '../../test/world';

let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  await world.network('n2', 'closed', { attachable: false });
  await world.network('n3', 'ssd', { labels: { hosts: 'disk=ssd' } });
  await world.host('h1', { labels: { disk: 'ssd' } });
  await world.host('h2');
});
afterEach(() => world.close());

const own = () => world.domain.ownEndpoints;
const attach = (host: string, endpointId: string, network = 'web') =>
  own().attach({ host, network, endpointId, engine: 'docker', waitMs: 300 }, context());
const describe_ = (endpointId: string, fields: object, host = 'h1') =>
  own().describe({ host, network: 'web', endpointId, ...fields }, context());
const detach = (host: string, endpointId: string) =>
  own().detach({ host, network: 'web', endpointId, waitMs: 300 }, context());
const codeOf = (attempt: Promise<unknown>): Promise<string> =>
  attempt.then(
    () => 'none',
    (thrown: unknown) => SkeinError.from(thrown).code,
  );
const enrolled = async (host: string) =>
  (await world.domain.enrolments.of(host, Deadline.after(1_000))).networks.map(({ name }) => name);

describe('attach', () => {
  it('gives preferred addresses only if they are free and within the range', async () => {
    const prefer = async (endpointId: string, preferredAddresses: string[], more = {}) => {
      const request = { host: 'h1', network: 'web', endpointId, waitMs: 300, preferredAddresses };
      const { endpoint } = await own().attach({ ...request, ...more }, context());
      return endpoint.addresses.map((text) => text.replace(/\/\d+$/, ''));
    };
    const first = await prefer('d1', ['192.0.2.1']);
    expect(await prefer('d2', first)).not.toEqual(first);
    await detach('h1', 'd1');
    const ranges = [first.join().replace(/\d+$/, '128/25')];
    expect(await prefer('d3', first, { ranges })).not.toEqual(first);
    expect(await prefer('d4', first)).toEqual(first);
  });

  it.each([{}, { preferredAddresses: ['10.1.0.9'] }])(
    'refuses a malformed range with %j',
    async (more) => {
      const request = { host: 'h1', network: 'web', endpointId: 'd1', waitMs: 300, ...more };
      const refused = own().attach({ ...request, ranges: ['10.1.0.0/99'] }, context());
      await expect(refused).rejects.toMatchObject({ code: 'invalid_request' });
    },
  );

  it('returns the same endpoint when repeated', async () => {
    const first = await attach('h1', 'd1');
    const again = await attach('h1', 'd1');
    expect(again.endpoint).toEqual(first.endpoint);
    expect(first.endpoint).toMatchObject({ id: 'd1', host: 'h1', engine: 'docker' });
    expect(world.agent('h1').kept.get('endpoints', 'd1')?.engine).toBe('docker');
    await attach('h2', 'd2');
    expect(world.agent('h2').kept.get('endpoints', 'd1')).not.toHaveProperty('engine');
  });

  it('refuses networks that are not attachable or not for the host, and ids of others', async () => {
    expect(await codeOf(attach('h1', 'd1', 'closed'))).toBe('network_not_attachable');
    expect(await codeOf(attach('h2', 'd1', 'ssd'))).toBe('host_not_enrolled');
    expect(await codeOf(attach('h1', 'd1', 'ssd'))).toBe('none');
    expect(await codeOf(attach('h2', 'd1', 'ssd'))).toBe('host_mismatch');
  });
});

describe('describe', () => {
  it('assigns names that are free, and shares the others', async () => {
    await world.attach('web', 'h2', { name: 'db', aliases: ['store'] });
    await attach('h1', 'd1');
    const { endpoint, taken } = await describe_('d1', { name: 'db', aliases: ['store', 'front'] });
    expect(endpoint).toMatchObject({ name: 'ep-d1', aliases: ['front'] });
    expect(taken.map(({ name }) => name)).toEqual(['db', 'store']);
  });

  it('shares an alias among 300 containers of two hosts, and sends it to each host with all', async () => {
    await world.network('n4', 'wide', {
      subnets: [{ cidr: '10.9.0.0/16', gateway: '10.9.0.1', reserved: {} }],
    });
    const ids = Array.from({ length: 300 }, (_, at) => `d${at}`);
    await Promise.all(
      ids.map(async (id, at) => {
        const host = at % 2 === 0 ? 'h1' : 'h2';
        await attach(host, id, 'wide');
        await describe_(id, { network: 'wide', name: id, aliases: ['pool'] }, host);
      }),
    );
    for (const host of ['h1', 'h2']) {
      const { endpoints } = world.view.state.shareOf(host);
      expect(endpoints.map(({ aliases }) => aliases)).toEqual(ids.map(() => ['pool']));
    }
  });

  it('gives shared names to one of the others when their holder is gone', async () => {
    for (const id of ['d1', 'd2', 'd3']) {
      await attach('h1', id);
      await describe_(id, { name: 'db', aliases: ['pool'], readiness: 'starting' });
    }
    await detach('h1', 'd1');
    await world.domain.nameHandover.handOverFree();
    const [second, third] = ['d2', 'd3'].map((id) => world.view.state.endpoint(id));
    expect(second).toMatchObject({ name: 'db', aliases: ['pool'], unready: 'starting' });
    expect(second).not.toHaveProperty('shared');
    expect(third).toMatchObject({ name: 'ep-d3', shared: { name: 'db', aliases: ['pool'] } });
  });

  it('frees the former name of a container that is renamed to the name of another', async () => {
    await world.attach('web', 'h2', { name: 'db' });
    await attach('h1', 'd1');
    await describe_('d1', { name: 'db-next' });
    await describe_('d1', { name: 'db' });
    expect(await codeOf(world.attach('web', 'h2', { name: 'db-next' }))).toBe('none');
    expect(world.view.state.endpoint('d1')?.shared?.name).toBe('db');
  });

  it('changes the digest with the readiness, so that a new registry notices an agent that has missed it', async () => {
    await attach('h1', 'd1');
    await attach('h2', 'd2');
    await describe_('d1', { name: 'one', service: 'shop' });
    const ready = world.view.state.digestOf('h2');
    await describe_('d1', { readiness: 'unhealthy' });
    expect(world.view.state.digestOf('h2')).not.toBe(ready);
    expect(world.view.state.shareOf('h2').endpoints).toContainEqual(
      expect.objectContaining({
        unready: 'unhealthy',
        given: { name: 'one', aliases: [], service: 'shop' },
      }),
    );
    await describe_('d1', { readiness: 'ready' });
    expect(world.view.state.digestOf('h2')).toBe(ready);
  });

  it('takes the IPv6 address of a container that has disabled it out of all shares, but keeps it reserved', async () => {
    const subnets = [
      { cidr: '10.9.0.0/24', gateway: '10.9.0.1', reserved: {} },
      { cidr: 'fd00:9::/64', gateway: 'fd00:9::1', reserved: {} },
    ];
    await world.network('n4', 'dual', { subnets });
    await attach('h1', 'd1', 'dual');
    await describe_('d1', { network: 'dual', isIpv6Disabled: true });
    await describe_('d1', { network: 'dual', name: 'one' });
    expect(world.view.state.shareOf('h1').endpoints).toMatchObject([
      { addresses: ['10.9.0.2/24'] },
    ]);
    expect(await codeOf(world.attach('dual', 'h2', { addresses: ['fd00:9::2'] }))).toBe(
      'address_taken',
    );
  });

  it('keeps default routes and checks until they are replaced, and stores no empty ones', async () => {
    await attach('h1', 'd1');
    const { revision } = world.store;
    await describe_('d1', { defaultRoutes: [], checks: {}, checkFaults: {} });
    expect(world.store.revision).toBe(revision);
    await describe_('d1', { defaultRoutes: ['ipv6', 'ipv4'], checks: { web: 'failing' } });
    await describe_('d1', { name: 'one' });
    expect(world.view.state.endpoint('d1')).toMatchObject({
      defaultRoutes: ['ipv4', 'ipv6'],
      checks: { web: 'failing' },
    });
    await describe_('d1', { defaultRoutes: [] });
    expect(world.view.state.endpoint('d1')).not.toHaveProperty('defaultRoutes');
  });

  it('replaces the names, and writes nothing without changes', async () => {
    await attach('h1', 'd1');
    await describe_('d1', { name: 'one', service: 'shop', sandbox: { netns: '/run/x' } });
    const { revision } = world.store;
    await describe_('d1', { name: 'one', service: 'shop', sandbox: { netns: '/run/x' } });
    expect(world.store.revision).toBe(revision);
    await describe_('d1', { name: 'two' });
    expect(await codeOf(world.attach('web', 'h2', { name: 'one' }))).toBe('none');
    expect(await codeOf(world.attach('web', 'h2', { name: 'two' }))).toBe('endpoint_name_taken');
    expect(await codeOf(describe_('d1', { name: 'three' }, 'h2'))).toBe('host_mismatch');
  });
});

describe('detach', () => {
  it('has no effect when repeated, nor on endpoints of other hosts', async () => {
    await attach('h1', 'd1');
    expect(await codeOf(detach('h2', 'd1'))).toBe('host_mismatch');
    expect(await detach('h1', 'd1')).toMatchObject({ wasAttached: true });
    expect(await detach('h1', 'd1')).toMatchObject({ wasAttached: false });
    expect(await detach('h1', 'never')).toMatchObject({ wasAttached: false });
    expect(world.ipam.released).toContain('d1');
  });
});

it('refuses an attach that arrives after the detach of its endpoint', async () => {
  expect(await detach('h1', 'd1')).toMatchObject({ wasAttached: false });
  expect(await codeOf(attach('h1', 'd1'))).toBe('endpoint_gone');
});

describe('a replica that was replaced', () => {
  it('changes nothing, and makes the agent repeat the request', async () => {
    await attach('h1', 'd1');
    const replaced = own();
    await world.takeOver();
    const request = { host: 'h1', network: 'web', waitMs: 300 };
    const attaching = replaced.attach(
      { ...request, endpointId: 'd2', engine: 'docker' },
      context(),
    );
    expect(await codeOf(attaching)).toBe('unavailable');
    const described = { host: 'h1', network: 'web', endpointId: 'd1', name: 'one' };
    expect(await codeOf(replaced.describe(described, context()))).toBe('unavailable');
    const detaching = replaced.detach({ ...request, endpointId: 'd1' }, context());
    expect(await codeOf(detaching)).toBe('unavailable');
    expect([...world.view.state.endpoints()]).toMatchObject([{ id: 'd1', name: 'ep-d1' }]);
  });
});

describe('an enrolment', () => {
  it('contains attachable networks whose labels select the host, without their endpoints', async () => {
    await attach('h1', 'd1');
    expect(await enrolled('h1')).toEqual(['web', 'ssd']);
    expect(await enrolled('h2')).toEqual(['web']);
    const reply = await world.domain.enrolments.of('h2', Deadline.after(1_000));
    expect(JSON.stringify(reply)).not.toContain('d1');
  });

  it('comes in pages that fit into a message, with 40 networks of 400 kB of labels each', async () => {
    const labels = Object.fromEntries(
      Array.from({ length: 400 }, (_, at) => [`key-${at}`, 'x'.repeat(1_000)]),
    );
    for (let at = 0; at < 40; at += 1) await world.network(`big${at}`, `big${at}`, { labels });
    await world.view.reached(world.store.revision, 5_000);
    const names: string[] = [];
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      const page: ReplyOf<typeof enrolmentContract> = await world.domain.enrolments.of(
        'h2',
        Deadline.after(1_000),
        cursor,
      );
      expect(jsonBytes(page)).toBeLessThan(1_000_000);
      names.push(...page.networks.map(({ name }) => name));
      ({ cursor } = page);
    }
    expect(names.toSorted()).toEqual((await enrolled('h2')).toSorted());
    expect(names).toHaveLength(41);
  });

  it('gets another mark when it changes, for hosts that send theirs', async () => {
    const { mark } = await world.domain.enrolments.of('h2', Deadline.after(1_000));
    const beat = { host: 'h2', bootId: 'b', programmed: 0, digest: '', repairs: {}, opinions: [] };
    const isNew = (enrolment?: string) =>
      world.domain.enrolments.isNew({ ...beat, ...(enrolment === undefined ? {} : { enrolment }) });
    expect([isNew(), isNew(mark), isNew('')]).toEqual([false, false, true]);
    await attach('h1', 'd1');
    expect(isNew(mark)).toBe(false);
    await world.network('n4', 'more');
    await world.attach('web', 'h1');
    expect(isNew(mark)).toBe(true);
  });

  it("gets another mark when the host's labels select other networks", async () => {
    const markOf = async (host: string): Promise<string> =>
      (await world.domain.enrolments.of(host, Deadline.after(1_000))).mark;
    expect(await markOf('h2')).not.toBe(await markOf('h1'));
    await world.host('h2', { labels: world.view.state.host('h1')!.labels });
    expect(await markOf('h2')).toBe(await markOf('h1'));
  });
});

it('lets the agent repeat an attach that failed only for now', async () => {
  world.ipam.before = () => {
    world.ipam.before = () => undefined;
    throw new SkeinError('unavailable', 'The replica is stopping');
  };
  const request = { host: 'h1', network: 'web', endpointId: 'd1', waitMs: 300 };
  const repeated = own().attach(request, { ...context(), isRepeated: true });
  expect(await codeOf(repeated)).toBe('unknown_outcome');
  expect(await codeOf(attach('h1', 'd1'))).toBe('none');
});
