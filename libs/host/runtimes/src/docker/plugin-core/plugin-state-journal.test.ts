// The text format of the plugin's state: it can be read back, even if the last write was interrupted.

import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { PluginState, type Hold } from './plugin-state';
import { PluginStateJournal, readPluginState } from './plugin-state-journal';

fc.configureGlobal({ seed: 1 });

const holdOf = (id: string, change: Partial<Hold> = {}): Hold => ({
  id,
  network: 'n1',
  mac: '02:00:00:00:00:01',
  addresses: [`10.1.0.${id}/24`],
  isClaimed: false,
  isReleased: false,
  isPlugged: false,
  ...change,
});
const contentOf = ({ holds, bindings }: PluginState) => ({
  holds: [...holds.values()].sort((a, b) => a.id.localeCompare(b.id)),
  bindings: Object.fromEntries(bindings),
});

const id = fc.integer({ min: 1, max: 5 }).map(String);
const step = fc.oneof(
  fc.tuple(fc.constant('put' as const), id, fc.boolean()),
  fc.tuple(fc.constant('delete' as const), id, fc.boolean()),
  fc.tuple(fc.constant('bind' as const), id, fc.boolean()),
  fc.tuple(fc.constant('unbind' as const), id, fc.boolean()),
);

function take(
  pluginState: PluginState,
  [what, key, flag]: typeof step extends fc.Arbitrary<infer S> ? S : never,
) {
  if (what === 'put') pluginState.put(holdOf(key, { isPlugged: flag }));
  else if (what === 'delete') pluginState.holds.delete(key);
  else if (what === 'bind') pluginState.bindings.set(key, { network: 'n1', claims: flag });
  else pluginState.bindings.delete(key);
}

describe('the journal of the plugin’s state', () => {
  it('is read back completely, or up to the last complete line', async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(step, { maxLength: 3 }), { maxLength: 12 }), (turns) => {
        const pluginState = new PluginState();
        const journal = new PluginStateJournal();
        let text = journal.whole(pluginState);
        const states = [contentOf(pluginState)];
        for (const turn of turns) {
          for (const each of turn) take(pluginState, each);
          text += journal.changes(pluginState);
          states.push(contentOf(pluginState));
          expect(contentOf(readPluginState(text))).toEqual(contentOf(pluginState));
          expect(journal.changes(pluginState)).toBe('');
        }
        const lines = text.split('\n').slice(0, -1);
        for (let kept = 1; kept < lines.length; kept += 1) {
          const whole = `${lines.slice(0, kept).join('\n')}\n`;
          const cut = `${whole}${(lines[kept] ?? '').slice(0, -1)}`;
          expect(contentOf(readPluginState(cut))).toEqual(contentOf(readPluginState(whole)));
        }
      }),
    );
  });

  it('contains only what has changed', () => {
    const pluginState = new PluginState();
    const journal = new PluginStateJournal();
    for (const each of ['1', '2', '3']) pluginState.put(holdOf(each));
    journal.whole(pluginState);
    pluginState.put(holdOf('2', { sandbox: '/s' }));
    expect(journal.changes(pluginState).trim().split('\n')).toEqual([
      JSON.stringify({ hold: holdOf('2', { sandbox: '/s' }) }),
    ]);
  });

  it('may be from an earlier version, which wrote one line without a line break', () => {
    const whole = JSON.stringify({ version: 1, bindings: {}, holds: [holdOf('1')] });
    expect([...readPluginState(whole).holds.keys()]).toEqual(['1']);
  });

  it('contains the id of an unfinished attach, which is repeated with the same id', () => {
    const pluginState = new PluginState();
    const journal = new PluginStateJournal();
    const text = journal.whole(pluginState);
    pluginState.put(holdOf('1', { addresses: [] }));
    expect([...readPluginState(text + journal.changes(pluginState)).holds.keys()]).toEqual(['1']);
  });

  it('is invalid if a line before the last one is damaged', () => {
    const whole = new PluginStateJournal().whole(new PluginState());
    expect(() => readPluginState('')).toThrow();
    expect(() => readPluginState(`${whole}{"hold":\n{"holdGone":"1"}\n`)).toThrow();
    expect(() => readPluginState(`${whole}{"other":1}\n`)).toThrow();
  });
});
