// Translates the saved uses of older releases. Release 0.3.0 and the later ones read each other's
// files, so that a host can be upgraded and go back without losing the addresses of its containers.

import type { Share } from '@skein/contracts';
import { stampOf, stampSchema, type KeptShare } from '@skein/share';
import * as z from 'zod';
import type { LedgerEntry } from '../share/endpoint-ledger';
import { ownEndpointSchema, type OwnEndpoint } from '../share/own-endpoint';

/** Release 0.3.0 has no stamps, and marks an ended use by an empty `storedIds`. */
export const savedUseSchema = ownEndpointSchema.extend({
  stamp: stampSchema.optional(),
  storedIds: z.array(z.string()),
});
type SavedUse = z.output<typeof savedUseSchema>;

export function toSaved(use: OwnEndpoint): SavedUse {
  const { id, state, stamp } = use;
  if (state === 'ended') return { ...use, state: 'released', storedIds: [] };
  // A registry of release 0.3.0 has the addresses under the id of their grant.
  return { ...use, state: state === 'starting' ? 'running' : state, storedIds: [stamp.grant, id] };
}

export function fromSaved({ storedIds, stamp, ...use }: SavedUse, share: KeptShare): OwnEndpoint {
  const state = storedIds.length === 0 ? 'ended' : use.state;
  if (stamp !== undefined) return { ...use, state, stamp };
  // The use is at least as new as the share that was saved with it.
  const [stored] = storedIds.flatMap((id) => share.get('endpoints', id) ?? []);
  const { grant, version } = stampOf(stored ?? use);
  return { ...use, state, stamp: { grant, version: version + 1, writer: 'upgrade' } };
}

/**
 * Invariant (P4): an agent before release 0.3.0 saves only its ledger. If it has attached
 * containers since, the saved state would unplug them, and may have containers that have ended.
 */
export function withoutOutdatedUses<State extends { share: Share; own: readonly OwnEndpoint[] }>(
  saved: State | undefined,
  ledger: ReadonlyMap<string, Pick<LedgerEntry, 'state'>> = new Map(),
): State | undefined {
  if (saved === undefined) return undefined;
  const attached = [...ledger].flatMap(([id, { state }]) => (state === 'attached' ? id : []));
  const known = new Set([...saved.share.endpoints, ...saved.own].map(({ id }) => id));
  if (attached.every((id) => known.has(id))) return saved;
  return { ...saved, isOutdated: true, own: saved.own.filter(({ id }) => attached.includes(id)) };
}
