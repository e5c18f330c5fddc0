// Endpoints, names and addresses of a network change together. A repeated command changes nothing.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type EndpointRecord, type NetworkCommand } from '@skein/contracts';
import { cause } from '../test/fixture';
import { create, refusalOf, reset, run, store, batchOn, view } from '../test/batch-fixture';

interface Fields {
  readonly host?: string;
  readonly aliases?: string[];
  readonly service?: string;
}

const record = (id: string, name: string, { host = 'h1', aliases = [], ...rest }: Fields = {}) => ({
  id,
  networkId: 'web',
  host,
  name,
  aliases,
  labels: {},
  created: cause,
  ...rest,
});
const requestFor = (id: string, name = id, fields: Fields = {}) => ({
  endpointId: id,
  host: fields.host ?? 'h1',
  record: record(id, name, fields),
});
const attach = (...endpoints: ReturnType<typeof requestFor>[]): NetworkCommand => ({
  kind: 'attach',
  endpoints,
  cause,
});
const detach = (id: string, rest: object = {}): NetworkCommand => ({
  kind: 'detach',
  endpointIds: [id],
  isSilent: false,
  cause: { ...cause, command: `end-${id}` },
  ...rest,
});
const release = (id: string): NetworkCommand => ({ kind: 'release', endpointIds: [id], cause });
const endpoint = (id: string) => {
  const kv = store.get(keys.endpoint('web', id));
  return kv && { ...(JSON.parse(kv.value) as object), revision: kv.modRevision };
};
const holder = (name: string) => store.get(keys.endpointName('web', name))?.value;
const states = () =>
  store.addresses('web').flatMap(({ kind, state }) => (kind === 'endpoint' ? state : []));

beforeEach(() => {
  reset();
  create({ cidr: '10.0.0.0/24' });
});

describe('an attach', () => {
  it.each([{ encrypted: true }, { encryptionStage: 'preparing' }, { policy: 'deny' }])(
    'to a network with %j needs a registry that has read that',
    (option) => {
      const key = keys.network('web');
      store.put(key, { ...view().network, ...option });
      const command = attach(requestFor('e1'));
      expect(refusalOf(run(command))).toMatchObject({ code: 'precondition_failed' });
      const conditions = [{ key, revision: view().networkRevision }];
      expect(run({ ...command, conditions })?.ok).toBe(true);
    },
  );

  it('writes address, endpoint and names at one revision', () => {
    const outcome = run(attach(requestFor('a', 'db', { aliases: ['sql'] })));
    expect(outcome).toMatchObject({ reply: { allocations: [{ addresses: ['10.0.0.2/24'] }] } });
    const { revision } = store;
    expect(endpoint('a')).toMatchObject({
      name: 'db',
      addresses: ['10.0.0.2/24'],
      mac: '02:42:0a:00:00:02',
      revision,
    });
    expect([holder('db'), holder('sql')]).toEqual(Array(2).fill('{"endpointId":"a"}'));
    expect(store.get(keys.address('web', '4-0a000002'))?.modRevision).toBe(revision);
  });

  it('that is repeated has the same result and writes nothing', () => {
    const first = run(attach(requestFor('a')));
    const { revision } = store;
    expect(run(attach(requestFor('a')))).toEqual(first);
    expect(store.revision).toBe(revision);
    expect(refusalOf(run(attach(requestFor('a', 'a', { host: 'h2' }))))).toMatchObject({
      code: 'host_mismatch',
    });
  });

  it.each(['has been detached', 'has been detached and released'])(
    'that arrives late does not restore an endpoint that %s',
    (state) => {
      run(attach(requestFor('a')));
      run(detach('a'));
      if (state.includes('released')) run(release('a'));
      expect(refusalOf(run(attach(requestFor('a'))))).toMatchObject({ code: 'endpoint_gone' });
    },
  );

  it('is refused after a final detach of its id, even if it was never attached', () => {
    expect(run(detach('a', { isFinal: true }))).toMatchObject({ reply: { detached: [] } });
    expect(refusalOf(run(attach(requestFor('a'))))).toMatchObject({ code: 'endpoint_gone' });
    run(release('a'));
    expect(store.all(keys.detachments('web'))).toEqual([]);
  });

  it('of several endpoints attaches all or none, and reports the field with the name in use', () => {
    run(attach(requestFor('a', 'db')));
    const { revision } = store;
    const refused = run(attach(requestFor('b'), requestFor('c', 'web', { aliases: ['x', 'db'] })));
    expect(refusalOf(refused)).toMatchObject({
      code: 'endpoint_name_taken',
      field: 'endpoints.1.aliases.1',
      facts: { name: 'db', holder: 'a' },
    });
    expect(store.revision).toBe(revision);
    expect(refusalOf(run(attach(requestFor('b', 'one'), requestFor('c', 'one'))))).toMatchObject({
      facts: { name: 'one', holder: 'b' },
    });
  });

  it('requires its conditions, and stores its idempotency key', () => {
    store.put('/host/h1', {});
    const revision = store.revision;
    store.apply({ type: 'grantLease', lease: 'hour', ttlMs: 1_000 } as never);
    const keyed = (id: string) =>
      ({
        ...attach(requestFor(id)),
        conditions: [{ key: '/host/h1', revision }],
        once: { key: 'k', request: 'r', lease: 'hour' },
      }) as NetworkCommand;
    run(keyed('a'));
    expect(JSON.parse(store.get(keys.idempotency('k'))?.value ?? '')).toMatchObject({
      state: 'attached',
      request: 'r',
      endpoint: { id: 'a', addresses: ['10.0.0.2/24'] },
    });
    const batch = batchOn(view());
    batch.run(keyed('b'));
    store.put('/host/h1', {});
    expect(store.commit(batch.transaction()).succeeded).toBe(false);
  });

  it('that needs a name freed in the same batch waits for the next batch', () => {
    run(attach(requestFor('a', 'db')));
    const batch = batchOn(view());
    expect(batch.run(detach('a'))).toMatchObject({ ok: true });
    expect(batch.run(attach(requestFor('b', 'db')))).toBeNull();
    expect(batch.run(attach(requestFor('b', 'other')))).toMatchObject({ ok: true });
  });
});

describe('a detach', () => {
  beforeEach(() => void run(attach(requestFor('a', 'db'))));

  it('keeps the address held until its release, and is recognized when repeated', () => {
    expect(run(detach('a'))).toMatchObject({ reply: { detached: ['a'] } });
    expect([endpoint('a'), holder('db'), states()]).toEqual([undefined, undefined, ['held']]);
    expect(store.all(keys.detachments('web'))).toHaveLength(1);
    expect(run(detach('a'))).toMatchObject({ reply: { detached: ['a'], isRepeated: true } });
    run(release('a'));
    expect([states(), store.all(keys.detachments('web'))]).toEqual([['resting'], []]);
    expect(run(detach('a'))).toMatchObject({ reply: { isRepeated: true } });
    expect(run(detach('a', { cause }))).toMatchObject({ reply: { detached: [] } });
  });

  it('that is repeated in the same batch is recognized, unless it was rolled back', () => {
    const batch = batchOn(view());
    batch.run(detach('none'));
    expect(batch.run(detach('a'))).toMatchObject({ reply: { detached: ['a'] } });
    expect(batch.run(detach('a'))).toMatchObject({ reply: { detached: ['a'], isRepeated: true } });
    const rolledBack = view();
    batchOn(rolledBack).run(detach('a'));
    rolledBack.rollBack(0);
    expect(batchOn(rolledBack).run(detach('a'))).toEqual({
      ok: true,
      reply: { kind: 'detach', detached: ['a'] },
    });
  });

  it('is recognized when repeated, even if another endpoint already got the resting address', () => {
    run(detach('a'));
    run(release('a'));
    const next = { ...requestFor('b'), addresses: ['10.0.0.2'] };
    expect(run(attach(next))).toMatchObject({ ok: true });
    expect(run(detach('a'))).toMatchObject({ reply: { detached: ['a'], isRepeated: true } });
    expect(refusalOf(run(attach(requestFor('a'))))).toMatchObject({ code: 'endpoint_gone' });
    expect(endpoint('b')).toBeDefined();
  });

  it('is recognized when repeated, however often the address was reused', () => {
    const ids = ['a', ...Array.from({ length: 50 }, (_, at) => `e${at}`)];
    for (const [at, id] of ids.entries()) {
      run(detach(id));
      run(release(id));
      const next = { ...requestFor(ids[at + 1] ?? 'last', 'db'), addresses: ['10.0.0.2'] };
      expect(run(attach(next))).toMatchObject({ ok: true });
    }
    for (const id of ids) {
      const repeated = run(detach(id, { endpointIds: [], name: 'db' }));
      expect(repeated).toMatchObject({ reply: { detached: [id], isRepeated: true } });
    }
    expect(endpoint('last')).toBeDefined();
    for (const id of ids) run(release(id));
    expect([states(), store.all(keys.detachments('web'))]).toEqual([['held'], []]);
  });

  it.each([
    [0, 1],
    [30_000, 0],
  ])('that has rested for %i ms leaves %i records for its repetition', (restMs, kept) => {
    run(detach('a'));
    run(release('a'));
    const batch = batchOn(view(), 60_000, { restMs });
    batch.sweep();
    store.commit(batch.transaction());
    expect(states()).toEqual([]);
    expect(store.all(keys.detachments('web'))).toHaveLength(kept);
    expect(run(detach('a'))).toMatchObject({ reply: { detached: kept === 0 ? [] : ['a'] } });
  });

  it('that is repeated does not detach a new endpoint with the same name', () => {
    const byName = (command: string) =>
      detach('none', { endpointIds: [], name: 'db', cause: { ...cause, command } });
    run(byName('c1'));
    run(attach(requestFor('b', 'db')));
    expect(run(byName('c1'))).toMatchObject({ reply: { detached: ['a'], isRepeated: true } });
    expect(endpoint('b')).toBeDefined();
    expect(run(byName('c2'))).toMatchObject({ reply: { detached: ['b'] } });
  });

  it('that is repeated is not refused because of its own change', () => {
    const revision = store.revision;
    const conditions = [{ key: keys.endpoint('web', 'a'), revision }];
    expect(run(detach('a', { conditions }))).toMatchObject({ reply: { detached: ['a'] } });
    expect(run(detach('a', { conditions }))).toMatchObject({ reply: { isRepeated: true } });
  });

  it('of a silent endpoint releases the address immediately', () => {
    run(detach('a', { isSilent: true }));
    expect([states(), store.all(keys.detachments('web'))]).toEqual([['resting'], []]);
  });
});

describe('an update', () => {
  const update = (name: string, ifRevision: number, aliases: string[] = []): NetworkCommand => ({
    kind: 'update',
    record: {
      ...(endpoint('a') as Partial<EndpointRecord> as EndpointRecord),
      ...record('a', name, { aliases }),
    },
    ifRevision,
    cause,
  });

  it('changes the names with the record, and is refused if the record has changed', () => {
    run(attach(requestFor('a', 'db', { aliases: ['sql'] }), requestFor('b')));
    const { revision } = store;
    expect(run(update('store', revision, ['sql']))).toMatchObject({ ok: true });
    expect([holder('db'), holder('sql'), holder('store')]).toEqual([
      ...[undefined, '{"endpointId":"a"}', '{"endpointId":"a"}'],
    ]);
    expect(refusalOf(run(update('x', revision)))).toMatchObject({ code: 'precondition_failed' });
    expect(refusalOf(run(update('b', revision + 1)))).toMatchObject({ field: 'name' });
  });
});

describe('a service', () => {
  const declare = (command?: string): NetworkCommand => ({
    kind: 'declareService',
    record: { networkId: 'web', name: 'api', labels: {}, created: { ...cause, command } },
    cause: { ...cause, command },
  });
  const withdraw: NetworkCommand = { kind: 'withdrawService', name: 'api', cause };

  it('is declared once, and can be withdrawn only without backends', () => {
    expect(run(declare('c1'))).toMatchObject({ ok: true });
    expect(run(declare('c1'))).toMatchObject({ ok: true });
    expect(refusalOf(run(declare()))).toMatchObject({ code: 'service_exists' });
    run(attach(requestFor('a', 'a', { service: 'api' })));
    expect(refusalOf(run(withdraw))).toMatchObject({ facts: { backends: 1 } });
    run(detach('a'));
    expect(run(withdraw)).toMatchObject({ ok: true });
    expect(refusalOf(run(withdraw))).toMatchObject({ code: 'service_not_found' });
  });
});

it('addresses held for an endpoint that was never attached are recorded', () => {
  run({ kind: 'allocate', requests: [{ endpointId: 'old', host: 'h1' }], cause });
  const one = view();
  expect([...one.unattached()]).toEqual(['old']);
  const batch = batchOn(one);
  batch.recordUnattached(['old']);
  store.commit(batch.transaction());
  expect(store.all(keys.detachments('web'))).toHaveLength(1);
});

describe('records in old forms', () => {
  it('a name that is not a DNS label is stored as it is, and also read from its two forms', () => {
    const given = { name: 'my_db.1', aliases: ['__', 'db'], service: 'pay_api' };
    run(attach(requestFor('a', given.name, given)));
    expect(endpoint('a')).toMatchObject(given);
    const labels = { name: 'my-db-1', aliases: ['db'], service: 'pay-api' };
    store.put(keys.endpoint('web', 'a'), { ...(endpoint('a') as object), ...labels, given });
    expect(view().endpoints.get('a')).toMatchObject({
      names: ['my_db.1', '__', 'db'],
      services: ['pay_api'],
    });
  });

  it('an endpoint that was committed without the actor is not recorded as unattached', () => {
    run({ kind: 'allocate', requests: [{ endpointId: 'old', host: 'h1' }], cause });
    const before = view();
    store.put(keys.endpoint('web', 'old'), record('old', 'old'));
    const batch = batchOn(before);
    batch.recordUnattached(['old']);
    expect(store.commit(batch.transaction()).succeeded).toBe(false);
    expect(store.all(keys.detachments('web'))).toEqual([]);
  });

  it('a name whose endpoint no longer exists is free', () => {
    store.put(keys.endpointName('web', 'my_db'), { endpointId: 'gone' });
    const one = view();
    one.endpoints.refresh('name', 'my_db', store.get(keys.endpointName('web', 'my_db')));
    const batch = batchOn(one);
    expect(batch.run(attach(requestFor('a', 'my_db')))).toMatchObject({ ok: true });
    expect(store.commit(batch.transaction()).succeeded).toBe(true);
    expect(holder('my_db')).toBe('{"endpointId":"a"}');
  });
});
