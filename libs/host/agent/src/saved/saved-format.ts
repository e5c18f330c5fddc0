// The text of a host's saved state. The first line has all of it, and each further line one change.

import { shareDeltaSchema, shareSchema, type Share, type ShareDelta } from '@skein/contracts';
import { hasEgress, KeptShare } from '@skein/share';
import * as z from 'zod';
import { fromSaved, savedUseSchema, toSaved } from '../older/saved-uses';
import { keyOf } from '../share/current-share';
import type { OwnEndpoint } from '../share/own-endpoint';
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

/** Release 0.3.0 has statements in `heard`. They have no order, so they are asked for again. */
const wholeSchema = z.object({
  format: z.literal([1, 2]),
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
  z.object({ key: z.string(), heard: z.object({}).nullable(), heardUse: heardSchema.nullish() }),
  z.object({ aloneSince: z.number().nullable() }),
]);

export function wholeLine({ own, heard, ...state }: WholeState): string {
  // Invariant (P13): release 0.6.0 reads only format 1. It would run without the egress routes.
  const format = state.share.networks.some(hasEgress) ? 2 : 1;
  return line({ format, ...state, own: own.map(toSaved), heard: [], heardUses: heard });
}

export function changeLine(change: Change): string {
  if ('own' in change) return line({ ...change, own: change.own && toSaved(change.own) });
  return line('heard' in change ? { ...change, heard: null, heardUse: change.heard } : change);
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
      else if ('heard' in change) replace(heard, change.key, change.heardUse ?? null);
      else aloneSince = change.aloneSince ?? undefined;
    }
    const uses = [...own.values()].map((use) => fromSaved(use, kept));
    return { ...state, share: kept.toShare(), own: uses, heard: [...heard.values()], aloneSince };
  } catch {
    return undefined;
  }
}

function replace<Item>(items: Map<string, Item>, key: string, item: Item | null): void {
  items.delete(key);
  if (item !== null) items.set(key, item);
}
