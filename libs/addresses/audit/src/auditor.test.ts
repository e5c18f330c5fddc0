// Repairs by the real actors of ipam, with a store in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { AddressRouter } from '@skein/address-service';
import { keys, SkeinError } from '@skein/contracts';
import { Deadline, silentLogger, type RequestContext } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { Auditor } from './auditor';
import {
  at,
  endpoint,
  held,
  limits,
  mac,
  put,
  createConsistentState,
  store,
} from '../test/consistent-state';
import { faults } from '../test/inconsistent-states';

let router: AddressRouter;
let isActorActive: boolean;
/** Runs between the second check and the repairs. */
let beforeRepair: () => Promise<unknown>;

const context = (): RequestContext => ({
  requestId: 'r',
  deadline: Deadline.after(5_000),
  subject: 'test',
});

beforeEach(async () => {
  await createConsistentState();
  isActorActive = false;
  beforeRepair = async () => undefined;
  router = new AddressRouter({
    store,
    messenger: { request: () => Promise.reject(new SkeinError('unavailable', 'none')) },
    serveActor: () => {
      isActorActive = true;
      return () => (isActorActive = false);
    },
    networkIdOf: async (id) => id,
    replica: 'ipam-1',
    restMs: 60_000,
    activationTtlMs: 60_000,
    logger: silentLogger,
    time: systemTime,
  });
});
afterEach(() => router.stop());

const audit = (repair = true) => {
  const auditor = new Auditor({
    store,
    time: { after: (_, run) => (setImmediate(run), () => undefined), wallMs: () => limits.now },
    logger: silentLogger,
    actors: {
      belief: async (network, bucket) => (isActorActive ? router.belief(network, bucket) : null),
      command: async (network, command) => {
        await beforeRepair();
        return router.command({ network, command }, context());
      },
    },
    registry: { view: async () => null, reload: async () => undefined },
    kernels: { belief: async () => null },
  });
  return auditor.audit({ repair, graceMs: limits.graceMs, limit: 100 });
};
const read = async (key: string) => JSON.parse((await store.get(key))?.value ?? 'null') as unknown;
const activate = () =>
  router.release({ network: 'web', endpointIds: ['nobody'] }, context()).catch(() => undefined);

describe('an audit that repairs', () => {
  it.each(faults)('repairs, or leaves to an operator, %s', async (_, damage, __, end) => {
    await activate();
    await damage();
    // One repair can make another one possible: a gateway address can be held after its wrong holder is released.
    await audit();
    const { ok, findings } = await audit();
    const outcomes = new Set(findings.map(({ outcome }) => outcome));
    if (end === 'left') expect(outcomes).toContain('person');
    else expect({ ok, left: (await audit(false)).findings }).toEqual({ ok: true, left: [] });
  });

  it('changes a network only through its actor', async () => {
    await activate();
    const { txn } = store;
    const written: string[] = [];
    store.txn = async (request, options) => {
      const isFenced = request.compare?.some(({ key }) => key === keys.actor('network', 'web'));
      if (isFenced !== true) written.push(...(request.success ?? []).map(({ type }) => type));
      return txn.call(store, request, options);
    };
    await put(at('44'), held('x', '10.0.0.68'));
    await put(keys.endpointName('web', 'x'), { endpointId: 'x' });
    await put(keys.mac('web', mac), { endpointId: 'x' });
    written.length = 0;
    const { ok, counts, repaired } = await audit();
    expect({ ok, repaired }).toEqual({ ok: true, repaired: 4 });
    expect(Object.keys(counts)).toContain('actor_differs');
    expect(written.filter((type) => type !== 'range')).toEqual([]);
    expect(await read(at('44'))).toMatchObject({ state: 'resting' });
  });

  it('does not change records that have changed since the check', async () => {
    await put(at('44'), held('x', '10.0.0.68'));
    beforeRepair = () => put(keys.endpoint('web', 'x'), endpoint('x', '10.0.0.68'));
    expect((await audit()).findings).toMatchObject([{ outcome: 'moved' }]);
    expect(await read(at('44'))).toMatchObject({ state: 'held' });
  });

  it('does not report a repair as made if the actor refuses it', async () => {
    await activate();
    await put(at('44'), held('x', '10.0.0.68'));
    beforeRepair = () => Promise.reject(new SkeinError('precondition_failed', 'has changed'));
    const { findings, repaired } = await audit();
    expect(findings.map(({ kind }) => kind)).toContain('actor_differs');
    expect(new Set(findings.map(({ outcome }) => outcome))).toEqual(new Set(['moved']));
    expect(repaired).toBe(0);
  });

  it('releases both addresses of a missing endpoint', async () => {
    await put(at('44'), held('x', '10.0.0.68'));
    await put(at('45'), held('x', '10.0.0.69'));
    expect(await audit()).toMatchObject({ ok: true, repaired: 2 });
    expect(await read(at('45'))).toMatchObject({ state: 'resting' });
  });
});
