// The text of a host's saved state. The first line has all of it, and each further line one change.

import { shareDeltaSchema, shareSchema, type Share, type ShareDelta } from '@skein/contracts';
import { KeptShare, stampOf, stampSchema } from '@skein/share';
import * as z from 'zod';
import { keyOf } from '../share/current-share';
import { ownEndpointSchema, type OwnEndpoint } from '../share/own-endpoint';
import { heardKey, heardSchema, type Heard } from '../share/statement';

export interface State {
  readonly share: Share;
  readonly own: readonly OwnEndpoint[];
  readonly heard: readonly Heard[];
  readonly aloneSince?: number | undefined;
}

export interface WholeState extends State {
  readonly hostId: string;
  readonly bootId: string;
  /** The boot in which a manager has last sent a share. */
  readonly confirmedBootId?: string | undefined;
}

/** Null deletes a value. */
export type Change =
  | { readonly delta: ShareDelta }
  | { readonly key: string; readonly own: OwnEndpoint | null }
  | { readonly key: string; readonly heard: Heard | null }
  | { readonly aloneSince: number | null };

/**
 * Formats 1 and 2 have `storedIds`, which is empty for an ended use. Files of 0.3.0 have no stamps,
 * and their `heard` has statements without an order, which are asked for again.
 */
const savedUseSchema = ownEndpointSchema.extend({
  stamp: stampSchema.optional(),
  storedIds: z.array(z.string()).optional(),
});

const wholeSchema = z.object({
  format: z.literal([1, 2, 3]),
  hostId: z.string(),
  bootId: z.string(),
  confirmedBootId: z.string().optional(),
  share: shareSchema,
  own: z.array(savedUseSchema),
  heardUses: z.array(heardSchema).default([]),
  aloneSince: z.number().optional(),
});

const changeSchema = z.union([
  z.object({ delta: shareDeltaSchema }),
  z.object({ key: z.string(), own: savedUseSchema.nullable() }),
  z.object({ key: z.string(), heardUse: heardSchema.nullable() }),
  z.object({ key: z.string(), heard: z.object({}).nullable(), heardUse: z.never().optional() }),
  z.object({ aloneSince: z.number().nullable() }),
]);

export function wholeLine({ heard, ...state }: WholeState): string {
  return line({ format: 3, ...state, heardUses: heard });
}

export function changeLine(change: Change): string {
  return line('heard' in change ? { key: change.key, heardUse: change.heard } : change);
}

const line = (value: object): string => `${JSON.stringify(value)}\n`;

/**
 * A power cut may leave the lines since the last sync incomplete, or filled with zeros. They are
 * ignored with all that follows. Any other damage may hide a change that was confirmed, so then
 * nothing is used.
 */
export function readState(text: string): WholeState | undefined {
  const [first = '', ...lines] = (text.split('\0', 1)[0] ?? '').split('\n').slice(0, -1);
  try {
    const { heardUses, ...state } = wholeSchema.parse(JSON.parse(first));
    const kept = new KeptShare(state.share);
    const own = new Map(state.own.map((use) => [keyOf(use), use]));
    const heard = new Map(heardUses.map((use) => [heardKey(use), use]));
    let { aloneSince } = state;
    for (const change of lines.map((each) => changeSchema.parse(JSON.parse(each)))) {
      if ('delta' in change) kept.apply(change.delta);
      else if ('own' in change) replace(own, change.key, change.own);
      else if ('key' in change) replace(heard, change.key, change.heardUse ?? null);
      else aloneSince = change.aloneSince ?? undefined;
    }
    const uses = [...own.values()].map((use) => fromSaved(use, kept));
    return { ...state, share: kept.toShare(), own: uses, heard: [...heard.values()], aloneSince };
  } catch {
    return undefined;
  }
}

function fromSaved(
  { storedIds, stamp, ...use }: z.output<typeof savedUseSchema>,
  share: KeptShare,
): OwnEndpoint {
  // The runtime may have finished a start after the agent has ended.
  const lastState = use.state === 'starting' ? 'running' : use.state;
  const state = storedIds?.length === 0 ? 'ended' : lastState;
  if (stamp !== undefined) return { ...use, state, stamp };
  // The use is at least as new as the share that was saved with it.
  const stored = storedIds?.map((id) => share.get('endpoints', id)).find(Boolean);
  const { grant, version } = stampOf(stored ?? use);
  return { ...use, state, stamp: { grant, version: version + 1, writer: 'upgrade' } };
}

function replace<Item>(items: Map<string, Item>, key: string, item: Item | null): void {
  items.delete(key);
  if (item !== null) items.set(key, item);
}
