// Addresses of services, through batches that are committed to the store in memory.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type NetworkCommand } from '@skein/contracts';
import { cause } from '../test/fixture';
import { create, refusalOf, reset, store, batchOn, view } from '../test/batch-fixture';
import { type NetworkView } from './network-view';
import { namedRecordOf, type ServiceRecord } from './records';
import { checkRoomForServices } from './service-upkeep';
import { type BatchContext } from './batch';
import { countUsage } from './usage';

let kept: NetworkView | undefined;

/** Keeps the view between batches, as the actor does. */
function run(command: NetworkCommand, now = 10_000, more: Partial<BatchContext> = {}) {
  kept ??= view();
  const batch = batchOn(kept, now, more);
  const outcome = batch.run(command);
  const { succeeded, revision } = store.commit(batch.transaction());
  expect(succeeded).toBe(true);
  kept.settle(revision, now);
  return outcome;
}

function setServices(services: 'dns' | 'vip'): void {
  store.put(keys.network('web'), { ...view().network, services });
  kept = undefined;
}

function createVip(...cidrs: string[]): void {
  create(...cidrs.map((cidr) => ({ cidr })));
  setServices('vip');
}

const draft = (id: string, fields: object = {}) => ({
  id,
  networkId: 'web',
  host: 'h1',
  name: id,
  aliases: [],
  labels: {},
  created: cause,
  ...fields,
});
const attachAll = (ids: string[], fields: (id: string) => object, wish = {}): NetworkCommand => ({
  kind: 'attach',
  endpoints: ids.map((id) => ({
    endpointId: id,
    host: 'h1',
    record: draft(id, fields(id)),
    ...wish,
  })),
  cause,
});
const attach = (id: string, fields = {}, wish = {}) => run(attachAll([id], () => fields, wish));
const update = (id: string, fields: object) => {
  const ifRevision = store.get(keys.endpoint('web', id))?.modRevision ?? 0;
  const record = { ...draft(id, fields), addresses: ['10.0.0.2/24'], mac: '02:42:0a:00:00:02' };
  return run({ kind: 'update', record, ifRevision, cause });
};
const detach = (...endpointIds: string[]) =>
  run({ kind: 'detach', endpointIds, isSilent: true, cause });
const declare = (name: string) =>
  run({
    kind: 'declareService',
    record: { networkId: 'web', name, labels: {}, created: cause },
    cause,
  });
const withdraw = (name: string) => run({ kind: 'withdrawService', name, cause });
const settle = (now = 0, idleBefore?: number) =>
  run({ kind: 'settleServices', idleBefore, cause: { ...cause, at: now } }, now);
const service = (name: string) => {
  const kv = store.get(keys.service('web', name));
  return kv && namedRecordOf<ServiceRecord>(kv);
};
const held = () =>
  store
    .addresses('web')
    .flatMap(({ service, state, address }) =>
      service === undefined ? [] : `${address} ${state} ${service}`,
    );
const ids = (count: number, from = 0) => Array.from({ length: count }, (_, at) => `e${from + at}`);
const room = () => {
  const content = store.content('web');
  if (content === null) throw new Error('no network');
  const network = { ...content.network, services: 'vip' as const };
  return refusalOf(checkRoomForServices({ ...content, network }, 0) as ReturnType<typeof run>);
};

beforeEach(() => {
  reset();
  kept = undefined;
});

describe('a service in a network with service addresses', () => {
  beforeEach(() => createVip('10.0.0.0/24', 'fd00::/64'));

  it('gets an address of each family in the transaction of its first backend', () => {
    run(attachAll(['a', 'b'], () => ({ service: 'my_api' })));
    expect(service('my_api')).toMatchObject({
      addresses: ['10.0.0.191', 'fd00::ffff'],
      isImplied: true,
    });
    expect(held()).toEqual(['10.0.0.191 held my_api', 'fd00::ffff held my_api']);
    const { revision } = store;
    expect(store.get(keys.endpoint('web', 'a'))?.modRevision).toBe(revision);
    attach('c', { service: 'my_api' });
    expect(store.get(keys.service('web', 'my_api'))?.modRevision).toBe(revision);
    expect(countUsage(view().network, store.addresses('web'), 0)[0]).toMatchObject({
      used: 4,
      reserved: 1,
    });
  });

  it('leaves the next address to a container that asks for it', () => {
    attach('a', { service: 'api' }, { addresses: ['10.0.0.2'] });
    expect(attach('b', { service: 'db' }, { addresses: ['10.0.0.3'] })?.ok).toBe(true);
  });

  it('holds its address against a static request', () => {
    declare('api');
    expect(refusalOf(attach('a', {}, { addresses: ['10.0.0.191'] }))).toMatchObject({
      code: 'address_taken',
      message: "10.0.0.191 is held by service 'api'",
    });
  });

  it('is implied by a shared alias, and keeps the holder of the alias as a backend', () => {
    attach('a', { aliases: ['api'] });
    attach('b');
    expect(service('api')).toBeUndefined();
    update('b', { shared: { aliases: ['api'] } });
    detach('b');
    settle();
    expect(service('api')?.addresses).toHaveLength(2);
    expect(service('api')?.idleSince).toBeUndefined();
    expect(refusalOf(withdraw('api'))).toMatchObject({ code: 'service_in_use' });
  });

  it('keeps its address without backends until it expires, also with a new actor', () => {
    attach('a', { service: 'api' });
    detach('a');
    settle(20_000);
    kept = undefined;
    settle(30_000, 19_999);
    expect(service('api')).toMatchObject({
      idleSince: 20_000,
      addresses: ['10.0.0.191', 'fd00::ffff'],
    });
    settle(40_000, 20_000);
    expect(service('api')).toBeUndefined();
    expect(held()).toEqual(['10.0.0.191 resting api', 'fd00::ffff resting api']);
  });

  it.each([{ service: 'api' }, { aliases: ['api'] }, { name: 'api' }])(
    'no longer expires when a backend returns with %j',
    (fields) => {
      attach('a', { service: 'api' });
      detach('a');
      settle(20_000);
      attach('b', fields);
      expect(service('api')?.idleSince).toBeUndefined();
      expect(service('api')?.addresses?.[0]).toBe('10.0.0.191');
    },
  );

  it('does not expire with a backend that an earlier release has attached', () => {
    attach('a', { service: 'api' });
    detach('a');
    settle(20_000);
    store.put(keys.endpoint('web', 'b'), draft('b', { service: 'api' }));
    kept = undefined;
    settle(90_000, 80_000);
    expect(service('api')?.addresses?.[0]).toBe('10.0.0.191');
  });

  it('keeps its address when it is declared, and then until it is deleted', () => {
    attach('a', { service: 'api' });
    declare('api');
    detach('a');
    settle(20_000);
    settle(90_000, 80_000);
    expect(service('api')).toEqual({
      networkId: 'web',
      name: 'api',
      labels: {},
      created: cause,
      addresses: ['10.0.0.191', 'fd00::ffff'],
    });
    withdraw('api');
    kept = undefined;
    declare('db');
    expect(held()).toContain('10.0.0.191 resting api');
    expect(service('db')?.addresses?.[0]).toBe('10.0.0.190');
    expect(attach('b', {}, { addresses: ['10.0.0.191'] })?.ok).toBe(true);
  });

  it('takes its address again if the record of it is lost, and another if an endpoint has it', () => {
    declare('api');
    declare('db');
    for (const { key, value } of store.all(keys.addresses('web'))) {
      if (value.includes('"service"')) store.apply({ type: 'delete', key });
    }
    kept = undefined;
    attach('a', {}, { addresses: ['10.0.0.190'] });
    settle();
    expect(service('api')?.addresses?.[0]).toBe('10.0.0.191');
    expect(service('db')?.addresses).toEqual(['10.0.0.189', 'fd00::fffe']);
  });

  it('gets no new address after a restore, but the one that the hosts report', () => {
    run({ ...attachAll(['a'], () => ({ service: 'api' })), defersServices: true });
    expect(held()).toEqual([]);
    const services = [
      { name: 'api', addresses: ['10.0.0.9'] },
      { name: 'db', addresses: ['10.0.0.2'] },
    ];
    run({ kind: 'restoreServices', services, cause });
    expect(held()).toEqual(['10.0.0.9 held api']);
    settle();
    expect(service('api')?.addresses).toEqual(['10.0.0.9', 'fd00::ffff']);
    expect(service('db')?.addresses).toEqual(['10.0.0.191', 'fd00::fffe']);
  });
});

describe('a change of the network', () => {
  it('gives existing services addresses, and releases them again', () => {
    create({ cidr: '10.0.0.0/24' });
    attach('a', { service: 'api' });
    declare('db');
    settle();
    expect([service('api'), service('db')?.addresses, held()]).toEqual([undefined, undefined, []]);
    setServices('vip');
    settle();
    expect(held()).toEqual(['10.0.0.190 held db', '10.0.0.191 held api']);
    setServices('dns');
    settle();
    expect(held()).toEqual(['10.0.0.190 resting db', '10.0.0.191 resting api']);
    expect([service('api'), service('db')]).toEqual([
      undefined,
      { networkId: 'web', name: 'db', labels: {}, created: cause },
    ]);
  });

  it('is refused if the pool is too small for the services', () => {
    create({ cidr: '10.0.0.0/29' });
    run(attachAll(ids(2), (id) => ({ service: `s${id}` })));
    expect(room()).toMatchObject({ ok: true });
    attach('c', { service: 'api' });
    expect(room()).toMatchObject({ code: 'pool_exhausted' });
  });
});

describe('limits', () => {
  it('refuses the whole attach if no address is left for the service', () => {
    createVip('10.0.0.0/29');
    run(attachAll(ids(4), () => ({})));
    const { revision } = store;
    const refusal = refusalOf(attach('a', { service: 'api' }));
    expect(refusal).toMatchObject({
      code: 'pool_exhausted',
      message: expect.stringContaining("no free ipv4 address for service 'api'"),
    });
    expect(store.revision).toBe(revision);
    expect(attach('a')?.ok).toBe(true);
  });

  it('takes 1,000 backends of a service, which can still be updated, and no more', () => {
    createVip('10.0.0.0/16');
    for (let from = 0; from < 1_000; from += 250)
      run(attachAll(ids(250, from), () => ({ service: 'api' })));
    const refused = { code: 'limit_reached', facts: { limit: 1_000, wanted: 1_001 } };
    expect(refusalOf(attach('a', { service: 'api' }))).toMatchObject(refused);
    expect(refusalOf(attach('a', { aliases: ['api'] }))).toMatchObject(refused);
    attach('a');
    expect(refusalOf(update('a', { service: 'api' }))).toMatchObject(refused);
    expect(update('e1', { service: 'api', unready: 'paused' })?.ok).toBe(true);
    detach('e0');
    expect(update('a', { service: 'api' })?.ok).toBe(true);
  });

  it('gives 10,000 services addresses in small transactions, and refuses one more', () => {
    create({ cidr: '10.0.0.0/16' }, { cidr: 'fd00::/64' });
    for (let from = 0; from < 10_000; from += 250)
      run(attachAll(ids(250, from), (id) => ({ service: `s${id}` })));
    expect(room()).toMatchObject({ ok: true });
    declare('last');
    expect(room()).toMatchObject({ code: 'limit_reached' });
    withdraw('last');
    setServices('vip');
    const command = { kind: 'settleServices', cause } as const;
    run(command, 0, { maxOperations: 128 });
    expect(held()).toHaveLength(82);
    for (let from: string | undefined = ''; from !== undefined;) {
      const outcome = run({ ...command, from });
      from = outcome?.ok === true && 'next' in outcome.reply ? outcome.reply.next : undefined;
    }
    expect(held()).toHaveLength(20_000);
    const refused = { code: 'limit_reached', facts: { limit: 10_000, wanted: 10_001 } };
    expect(refusalOf(declare('last'))).toMatchObject(refused);
    expect(refusalOf(attach('a', { service: 'last' }))).toMatchObject(refused);
    expect(attach('a', { service: 'se1' })?.ok).toBe(true);
  });
});
