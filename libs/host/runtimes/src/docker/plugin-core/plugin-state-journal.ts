// The text format of the plugin's state: the first line contains the whole state, each further line a change. So a change needs only a
// small write. An incomplete last line, as after a crash, is ignored.

import * as z from 'zod';
import {
  bindingSchema,
  holdSchema,
  PluginState,
  replacementSchema,
  type Binding,
  type Hold,
} from './plugin-state';

/** It is small and changes seldom, so each change contains all of it. */
const unfinishedSchema = z.object({
  placeholders: z.array(z.string()),
  replacements: z.record(z.string(), replacementSchema),
});
type Unfinished = z.output<typeof unfinishedSchema>;
const wholeSchema = z.object({
  version: z.literal(1),
  bootId: z.string().optional(),
  bindings: z.record(z.string(), bindingSchema),
  holds: z.array(holdSchema),
  unfinished: unfinishedSchema.optional(),
});
const changeSchema = z.union([
  z.object({ hold: holdSchema }),
  z.object({ holdGone: z.string() }),
  z.object({ engineNetwork: z.string(), binding: bindingSchema }),
  z.object({ bindingGone: z.string() }),
  z.object({ unfinished: unfinishedSchema }),
]);
type Change = z.output<typeof changeSchema>;

/** Throws if the text is invalid. */
export function readPluginState(text: string): PluginState {
  const [first = '', ...rest] = text.split('\n');
  const whole = wholeSchema.parse(JSON.parse(first));
  const pluginState = new PluginState();
  pluginState.bootId = whole.bootId;
  for (const [id, binding] of Object.entries(whole.bindings)) pluginState.bindings.set(id, binding);
  for (const hold of whole.holds) pluginState.put(hold);
  if (whole.unfinished !== undefined) restore(pluginState, whole.unfinished);
  // After the last line break, there is nothing or an incomplete line.
  for (const line of rest.slice(0, -1)) apply(pluginState, changeSchema.parse(JSON.parse(line)));
  return pluginState;
}

function apply(pluginState: PluginState, change: Change): void {
  if ('hold' in change) pluginState.put(change.hold);
  else if ('holdGone' in change) pluginState.holds.delete(change.holdGone);
  else if ('binding' in change) pluginState.bindings.set(change.engineNetwork, change.binding);
  else if ('unfinished' in change) restore(pluginState, change.unfinished);
  else pluginState.bindings.delete(change.bindingGone);
}

function restore({ placeholders, replacements }: PluginState, unfinished: Unfinished): void {
  placeholders.clear();
  replacements.clear();
  for (const id of unfinished.placeholders) placeholders.add(id);
  for (const [id, each] of Object.entries(unfinished.replacements)) replacements.set(id, each);
}

function unfinishedOf({ placeholders, replacements }: PluginState): Unfinished {
  return { placeholders: [...placeholders], replacements: Object.fromEntries(replacements) };
}

export class PluginStateJournal {
  #holds: ReadonlyMap<string, Hold> = new Map();
  #bindings: ReadonlyMap<string, Binding> = new Map();
  #unfinishedText = '';
  /** Whether the last call of `changes` has found more than changes of endpoints, which end with a boot anyway. */
  hasChangedNetworks = false;

  /** The whole state, for the first line. */
  whole(pluginState: PluginState): string {
    this.#note(pluginState);
    const bindings = Object.fromEntries(pluginState.bindings);
    const holds = [...pluginState.holds.values()];
    const unfinished = unfinishedOf(pluginState);
    const { bootId } = pluginState;
    return `${JSON.stringify({ version: 1, bootId, bindings, holds, unfinished })}\n`;
  }

  /** The changes since the last call of `whole` or `changes`; empty if there are none. */
  changes(pluginState: PluginState): string {
    const changes: Change[] = [
      ...gone(this.#holds, pluginState.holds).map((holdGone) => ({ holdGone })),
      ...fresh(this.#holds, pluginState.holds).map(([, hold]) => ({ hold })),
      ...gone(this.#bindings, pluginState.bindings).map((bindingGone) => ({ bindingGone })),
      ...fresh(this.#bindings, pluginState.bindings).map(([engineNetwork, binding]) => ({
        engineNetwork,
        binding,
      })),
    ];
    const unfinished = unfinishedOf(pluginState);
    if (JSON.stringify(unfinished) !== this.#unfinishedText) changes.push({ unfinished });
    this.hasChangedNetworks = changes.some((change) => !('hold' in change || 'holdGone' in change));
    if (changes.length > 0) this.#note(pluginState);
    return changes.map((change) => `${JSON.stringify(change)}\n`).join('');
  }

  #note(pluginState: PluginState): void {
    this.#holds = new Map(pluginState.holds);
    this.#bindings = new Map(pluginState.bindings);
    this.#unfinishedText = JSON.stringify(unfinishedOf(pluginState));
  }
}

function gone(before: ReadonlyMap<string, object>, now: ReadonlyMap<string, object>): string[] {
  return [...before.keys()].filter((id) => !now.has(id));
}

/** Compares references, because the records of the state are never changed in place. */
function fresh<Value extends object>(
  before: ReadonlyMap<string, Value>,
  now: ReadonlyMap<string, Value>,
): [string, Value][] {
  return [...now].filter(([id, value]) => before.get(id) !== value);
}
