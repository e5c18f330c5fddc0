import { describe, expect, it } from '@jest/globals';
import type { NetworkCommand } from '@skein/contracts';
import { cause, FixtureStore } from '../test/fixture';
import { NetworkAllocator, type AllocatorEffect, type AllocatorInput } from './network-allocator';

const now = { wallMs: 10_000, monotonicMs: 0 };
const fence = { key: '/actor', target: 'createRevision', operator: '=', value: 0 } as const;

function setUp(maxWaiting?: number) {
  const store = new FixtureStore();
  store.create({ name: 'web', subnets: [{ cidr: '10.0.0.0/29', range: '10.0.0.2/32' }] });
  const allocator = new NetworkAllocator({
    networkId: 'web',
    restMs: 1_000,
    ...(maxWaiting === undefined ? {} : { maxWaiting }),
  });
  const step = (input: AllocatorInput): AllocatorEffect[] => allocator.step(input, now);
  const submit = (...ids: number[]): AllocatorEffect[] =>
    step({
      type: 'submit',
      commands: ids.map((id) => ({
        id,
        command: { kind: 'allocate', requests: [{ endpointId: `e${id}`, host: 'h1' }], cause },
        deadlineMs: 100,
      })),
    });
  const load = (isCurrent = true): AllocatorEffect[] =>
    step({ type: 'loaded', content: store.content('web'), isCurrent });
  const commit = (effects: AllocatorEffect[]): AllocatorEffect[] => {
    const [effect] = effects;
    if (effect?.type !== 'commit') throw new Error(`expected a commit, not ${effect?.type}`);
    const { succeeded, revision } = store.commit(effect.transaction);
    return step(succeeded ? { type: 'committed', revision } : { type: 'rejected' });
  };
  const reread = (effects: AllocatorEffect[]): AllocatorEffect[] => {
    const [effect] = effects.filter(({ type }) => type === 'reread');
    if (effect?.type !== 'reread') throw new Error('expected a reread');
    return step({ type: 'reread', found: effect.keys.flatMap((key) => store.get(key) ?? []) });
  };
  const ready = (id: number): AllocatorEffect[] => {
    submit(id);
    step({ type: 'activated', fence, fencing: 1 });
    return load();
  };
  return { store, allocator, step, submit, load, reread, commit, ready };
}
const kinds = (effects: AllocatorEffect[]): string[] => effects.map(({ type }) => type);

describe('a network’s allocator', () => {
  it('activates, reads and commits before it answers', () => {
    const { submit, step, load, commit } = setUp();
    expect(kinds(submit(1))).toEqual(['activate']);
    expect(kinds(step({ type: 'activated', fence, fencing: 1 }))).toEqual(['load']);
    const effects = load();
    expect(kinds(effects)).toEqual(['commit']);
    expect(commit(effects)).toMatchObject([{ type: 'answer', id: 1, outcome: { ok: true } }]);
  });

  it('refers all requests to the replica that has the activation', () => {
    const { allocator, submit, step } = setUp();
    submit(1, 2);
    const effects = step({ type: 'heldElsewhere', holder: 'r2' });
    expect(effects).toEqual([
      { type: 'elsewhere', id: 1, holder: 'r2' },
      { type: 'elsewhere', id: 2, holder: 'r2' },
    ]);
    expect(allocator.isIdle).toBe(true);
  });

  it('reads the state again before it refuses a request because of an old view', () => {
    const { commit, ready, submit, load } = setUp();
    commit(ready(1));
    const doubtful = commit(submit(2));
    expect(kinds(doubtful)).toEqual(['load']);
    expect(commit(load())).toMatchObject([
      { id: 2, outcome: { ok: false, refusal: { code: 'pool_exhausted' } } },
    ]);
  });

  it('reads the compared keys after a failed commit, then also the whole network, then reports an error', () => {
    const { ready, step, load, reread } = setUp();
    ready(1);
    const first = step({ type: 'rejected' });
    expect(first).toEqual([
      { type: 'reread', keys: ['/actor', '/skein/network/web', '/skein/address/web/4-0a000002'] },
    ]);
    expect(kinds(reread(first))).toEqual(['commit']);
    expect(kinds(reread(step({ type: 'rejected' })))).toEqual(['load']);
    load();
    expect(kinds(reread(step({ type: 'rejected' })))).toEqual(['load']);
    load();
    expect(reread(step({ type: 'rejected' }))).toMatchObject([
      { type: 'answer', outcome: { ok: false, refusal: { code: 'fenced' } } },
    ]);
  });

  it('does not fail a request because the conditions of other requests are outdated', () => {
    const { store, submit, step, load, commit, reread } = setUp();
    const submitOutdated = (id: number): void => {
      store.put(`/host/h${id}`, {});
      const conditions = [{ key: `/host/h${id}`, revision: 0 }];
      const requests = [{ endpointId: `e${id}`, host: `h${id}` }];
      const command = { kind: 'allocate', requests, conditions, cause } as const;
      step({ type: 'submit', commands: [{ id, command, deadlineMs: 100 }] });
    };
    submit(1);
    submitOutdated(2);
    step({ type: 'activated', fence, fencing: 1 });
    let effects = load();
    for (let id = 2; id <= 10; id++) {
      if (id < 10) submitOutdated(id + 1);
      const [answer, ...next] = reread(commit(effects));
      expect(answer).toMatchObject({ id, outcome: { refusal: { code: 'precondition_failed' } } });
      effects = next;
    }
    expect(commit(effects)).toMatchObject([{ id: 1, outcome: { ok: true } }]);
  });

  it('uses changes by others in the keys that it compared', () => {
    const { store, ready, submit, commit, reread } = setUp();
    commit(ready(1));
    // Like the registry after a reboot of a host, releases e1's address without the actor.
    const key = '/skein/address/web/4-0a000002';
    const record = JSON.parse(store.get(key)?.value ?? '') as object;
    store.put(key, { ...record, state: 'resting' });
    const refused = commit(submit(1));
    expect(kinds(refused)).toEqual(['reread']);
    const again = reread(refused);
    expect(kinds(again)).toEqual(['commit']);
    expect(commit(again)).toMatchObject([{ id: 1, outcome: { ok: true } }]);
    expect(JSON.parse(store.get(key)?.value ?? '')).toMatchObject({ state: 'held' });
  });

  it('reads the whole network after a subnet was added, and allocates addresses from it', () => {
    const { store, ready, submit, load, commit, reread } = setUp();
    commit(ready(1));
    const { network } = store.content('web') ?? {};
    const gateway = { address: 'fd00::1', networkId: 'web', state: 'held', kind: 'gateway', cause };
    const more = { cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} };
    store.put('/skein/network/web', { ...network, subnets: [more] });
    store.put('/skein/address/web/6-fd000000000000000000000000000001', {
      ...gateway,
      reservedAs: 'gateway',
    });
    const refused = commit(submit(2));
    expect(kinds(refused)).toEqual(['reread']);
    expect(kinds(reread(refused))).toEqual(['load']);
    expect(commit(load())).toMatchObject([
      { outcome: { reply: { allocations: [{ addresses: ['fd00::2/64'] }] } } },
    ]);
  });

  it('lets addresses rest for the full time after its activation, whatever their records say', () => {
    const { store, allocator, submit, step, commit } = setUp();
    const record = { networkId: 'web', state: 'resting', kind: 'endpoint', endpointId: 'x', cause };
    store.put('/skein/address/web/4-0a000003', { ...record, address: '10.0.0.3', until: 1 });
    const at = (monotonicMs: number) => ({ wallMs: 10_000_000, monotonicMs });
    const known = () => [...(allocator.beliefs ?? [])].map(([sortable]) => sortable.slice(-1));
    const batch = (id: number, monotonicMs: number): void => {
      const command: NetworkCommand = { kind: 'release', endpointIds: ['nobody'], cause };
      const commands = [{ id, command, deadlineMs: 100_000 }];
      const [effect] = allocator.step({ type: 'submit', commands }, at(monotonicMs));
      if (effect?.type !== 'commit') throw new Error('expected a commit');
      const { revision } = store.commit(effect.transaction);
      allocator.step({ type: 'committed', revision }, at(monotonicMs));
    };
    submit(1);
    step({ type: 'activated', fence, fencing: 1 });
    const content = store.content('web');
    commit(allocator.step({ type: 'loaded', content, isCurrent: true }, at(50)));
    batch(2, 1_049);
    expect(known()).toContain('3');
    batch(3, 1_050);
    expect(known()).not.toContain('3');
  });

  it('deactivates when it reads that another activation has replaced it', () => {
    const { ready, step } = setUp();
    ready(1);
    step({ type: 'rejected' });
    const place = { key: '/actor', value: '', createRevision: 9, modRevision: 9, version: 1 };
    expect(kinds(step({ type: 'reread', found: [place] }))).toEqual(['activate']);
  });

  it('fails the waiting requests if it can’t read the state', () => {
    const { ready, step, allocator } = setUp();
    ready(1);
    step({ type: 'rejected' });
    expect(step({ type: 'failed', failure: 'no store' })).toEqual([
      { type: 'fail', id: 1, failure: 'no store' },
      { type: 'deactivate' },
    ]);
    step({ type: 'deactivated' });
    expect(allocator.isIdle).toBe(true);
  });

  it('refuses an address that is in use on an old view, after a single commit', () => {
    const { ready, commit, step } = setUp();
    commit(ready(1));
    const request = { endpointId: 'e2', host: 'h1', addresses: ['10.0.0.2'] };
    const command: NetworkCommand = { kind: 'allocate', requests: [request], cause };
    const effects = step({ type: 'submit', commands: [{ id: 2, command, deadlineMs: 100 }] });
    expect(commit(effects)).toMatchObject([
      { type: 'answer', id: 2, outcome: { refusal: { code: 'address_taken' } } },
    ]);
  });

  it('activates again after an unknown outcome', () => {
    const { ready, step } = setUp();
    ready(1);
    expect(kinds(step({ type: 'unknownOutcome' }))).toEqual(['deactivate']);
    expect(kinds(step({ type: 'deactivated' }))).toEqual(['activate']);
  });

  it('stops using its view when the activation is lost', () => {
    const { ready, step, commit, submit, load } = setUp();
    commit(ready(1));
    expect(step({ type: 'lost' })).toEqual([]);
    expect(kinds(submit(2))).toEqual(['activate']);
    step({ type: 'activated', fence, fencing: 2 });
    expect(kinds(load(false))).toEqual(['activate']);
  });

  it('reports that the network was deleted, and deactivates', () => {
    const { submit, step } = setUp();
    submit(1);
    step({ type: 'activated', fence, fencing: 1 });
    expect(step({ type: 'loaded', content: null, isCurrent: true })).toMatchObject([
      { type: 'answer', outcome: { refusal: { code: 'network_not_found' } } },
      { type: 'deactivate' },
    ]);
  });

  it('does not execute commands after their deadline', () => {
    const { allocator, submit, step, store } = setUp();
    submit(1);
    step({ type: 'activated', fence, fencing: 1 });
    const input = { type: 'loaded', content: store.content('web'), isCurrent: true } as const;
    const effects = allocator.step(input, { wallMs: 10_000, monotonicMs: 100 });
    expect(effects).toMatchObject([{ outcome: { refusal: { code: 'deadline_exceeded' } } }]);
    expect(kinds(effects)).toEqual(['answer']);
  });

  it('refuses commands above the limit of waiting ones', () => {
    const { submit } = setUp(2);
    expect(submit(1, 2, 3)).toMatchObject([
      { type: 'answer', id: 3, outcome: { refusal: { code: 'overloaded' } } },
      { type: 'activate' },
    ]);
  });

  it('returns the revisions of its addresses, and reads everything again on request', () => {
    const { store, allocator, ready, commit, step, load } = setUp();
    expect(allocator.beliefs).toBeNull();
    const effects = ready(1);
    expect(allocator.beliefs).toBeNull();
    commit(effects);
    const stored = () =>
      store.all('/skein/address/web/').map((kv) => [kv.key.split('/').at(-1), kv.modRevision]);
    expect([...(allocator.beliefs ?? [])]).toEqual(stored());
    store.apply({ type: 'delete', key: '/skein/address/web/4-0a000002' });
    expect(kinds(step({ type: 'reload' }))).toEqual(['load']);
    load();
    expect([...(allocator.beliefs ?? [])]).toEqual(stored());
  });

  it('deactivates when it is unused', () => {
    const { commit, ready, step, allocator } = setUp();
    commit(ready(1));
    expect(kinds(step({ type: 'passivate' }))).toEqual(['deactivate']);
    step({ type: 'deactivated' });
    expect(allocator.isIdle).toBe(true);
  });
});
