import { expect, it } from '@jest/globals';
import { DataRoots } from './data-roots';
import type { PluginState } from './plugin-core';

it.each([
  ['was removed', 'first', [], [{ id: 'shop' }], false],
  ['is in another data root', 'second', [], [{ id: 'shop' }], true],
  ['is in another data root, without a manager', 'second', [], null, true],
  ['is in another data root, and its network was deleted', 'second', [], [], false],
  ['has a successor in this data root', 'second', ['new'], [{ id: 'shop' }], false],
])('decides about the binding of an object that %s', (_, dataRoot, ids, networks, isKept) => {
  const bindings: PluginState['bindings'] = new Map();
  // Each comparison is made by another run of the agent.
  const compare = (none: string, listed: readonly string[]): void => {
    for (const id of listed) bindings.set(id, { network: 'shop', claims: false });
    const objects = [{ id: none, name: 'none' }, ...listed.map((id) => ({ id, name: 'shop' }))];
    new DataRoots().prune(bindings, new Set(bindings.keys()), objects, networks);
  };
  compare('first', ['old']);
  compare(dataRoot, ids);
  expect(bindings.has('old')).toBe(isKept);
});
