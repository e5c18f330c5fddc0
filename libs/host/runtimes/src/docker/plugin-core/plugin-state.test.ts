import { expect, it } from '@jest/globals';
import { holdSchema, PluginState } from './plugin-state';

function stateWith(sandboxes: Record<string, string>): PluginState {
  const state = new PluginState();
  for (const [id, sandbox] of Object.entries(sandboxes))
    state.put(holdSchema.parse({ id, engineId: id, sandbox, network: id, mac: '', addresses: [] }));
  return state;
}

it('returns the same object for a sandbox that has not changed', () => {
  const state = stateWith({ front: 'web', back: 'web', db: 'db' });
  const [web, db] = state.sandboxes();
  state.change('db', { isInternal: true });
  expect(state.sandboxes()[0]).toBe(web);
  expect(state.sandboxes()[1]).not.toBe(db);
  expect(state.sandboxes()[1]?.endpoints).toMatchObject([{ isInternal: true }]);
});

it('follows the change and the removal of the first endpoint of a sandbox', () => {
  const state = stateWith({ front: 'web', back: 'web' });
  state.sandboxes();
  state.change('front', { isInternal: true });
  expect(state.sandboxes()[0]?.endpoints).toMatchObject([{ isInternal: true }, { id: 'back' }]);
  state.holds.delete('front');
  expect(state.sandboxes()[0]?.endpoints).toMatchObject([{ id: 'back' }]);
});
