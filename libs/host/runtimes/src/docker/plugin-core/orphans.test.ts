// When an endpoint without a container is released, and when it is not.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { PluginState, type Hold } from './plugin-state';
import { OrphanWatch } from './orphans';

const graceMs = 1_000;
let pluginState: PluginState;
let watch: OrphanWatch;
const hold = (id: string, more: Partial<Hold> = {}) =>
  pluginState.put({
    id,
    network: 'n1',
    mac: '02:00:00:00:00:01',
    addresses: ['10.1.0.2/24'],
    isClaimed: false,
    isReleased: false,
    isPlugged: true,
    ...more,
  });
const find = (nowMs: number, committed: string[], engineIds: string[] | null = []) =>
  watch.find({
    pluginState,
    committed: new Map(committed.map((id) => [id, 'n1'])),
    engineIds: engineIds === null ? null : new Set(engineIds),
    nowMs,
  });

beforeEach(() => {
  pluginState = new PluginState();
  watch = new OrphanWatch(graceMs);
});

describe('an endpoint is released after the grace period', () => {
  it('if it is committed and not in the plugin’s state', () => {
    expect(find(0, ['lost']).release).toEqual([]);
    expect(find(graceMs - 1, ['lost']).release).toEqual([]);
    expect(find(graceMs, ['lost']).release).toEqual([{ id: 'lost', network: 'n1' }]);
  });

  it('if the engine never used the address that it had requested', () => {
    hold('held');
    find(0, ['held']);
    expect(find(graceMs, ['held']).release).toEqual([{ id: 'held', network: 'n1' }]);
  });

  it('if the engine no longer has it', () => {
    hold('made', { engineId: 'e1' });
    find(0, ['made'], ['e2']);
    expect(find(graceMs, ['made'], ['e2']).release).toEqual([{ id: 'made', network: 'n1' }]);
  });
});

it('an endpoint is released at once if its container has ended for good, although the engine still lists it', () => {
  hold('task', { engineId: 'e1' });
  const [committed, engineIds] = [new Map([['task', 'n1']]), new Set(['e1'])];
  const { release } = watch.find({
    pluginState,
    committed,
    engineIds,
    endedIds: engineIds,
    nowMs: 0,
  });
  expect(release).toEqual([{ id: 'task', network: 'n1' }]);
});

describe('an endpoint stays', () => {
  it('while the engine has it, or does not answer', () => {
    hold('made', { engineId: 'e1' });
    for (const nowMs of [0, graceMs, 9 * graceMs]) {
      expect(find(nowMs, ['made'], ['e1'])).toEqual({ release: [], forget: [] });
      expect(find(nowMs, ['made'], null)).toEqual({ release: [], forget: [] });
    }
  });

  it('if its container returns in time, and then has the whole grace period again', () => {
    hold('made', { engineId: 'e1' });
    find(0, ['made'], []);
    find(500, ['made'], ['e1']);
    find(900, ['made'], []);
    expect(find(graceMs, ['made'], []).release).toEqual([]);
  });

  it('however long its attach takes', () => {
    hold('new', { addresses: [] });
    const slow = { pluginState, engineIds: new Set<string>(), isAttaching: () => true };
    for (const nowMs of [0, 9 * graceMs]) {
      const found = watch.find({ ...slow, committed: new Map([['new', 'n1']]), nowMs });
      expect(found).toEqual({ release: [], forget: [] });
    }
  });

  it('while the engine waits for its interface, and the share lacks it', () => {
    hold('made', { engineId: 'e1', isPlugged: false });
    find(0, [], ['e1']);
    expect(find(9 * graceMs, [], ['e1'])).toEqual({ release: [], forget: [] });
  });

  it('while it is being attached', () => {
    hold('new', { addresses: [] });
    find(0, []);
    expect(find(graceMs - 1, [])).toEqual({ release: [], forget: [] });
  });
});

it('an endpoint whose attach was interrupted is released if it is committed, otherwise forgotten', () => {
  hold('committed', { addresses: [] });
  hold('refused', { addresses: [] });
  find(0, ['committed']);
  const release = [{ id: 'committed', network: 'n1' }];
  expect(find(graceMs, ['committed'])).toEqual({ release, forget: ['refused'] });
});

it('an endpoint that the registry no longer has is forgotten', () => {
  hold('gone', { engineId: 'e1' });
  find(0, [], ['e1']);
  expect(find(graceMs, [], ['e1'])).toEqual({ release: [], forget: ['gone'] });
});
