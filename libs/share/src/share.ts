// A host's share of the committed state: the networks on which it has endpoints, all endpoints and
// services of those networks, and their hosts; and the services whose ports it accepts.
//
// `shareSchema` is the one list of the kinds of items. Other code loops over `shareKinds`, or has a
// table that does not compile while a kind is missing.

import * as z from 'zod';
import { addHash, hashToHex, zeroHash, type Hash } from './digest';
import { hashEndpoint, hashHost, hashNetwork, hashPeer } from './digest';
import { hashRecord, hashRule, hashService } from './digest';
import {
  isShareEndpoint,
  shareHostSchema,
  shareNetworkSchema,
  shareRecordSchema,
  shareRuleSchema,
  shareServiceSchema,
  type SharedEndpoint,
} from './item-schemas';
import { tunnelPeerSchema } from './tunnel/tunnel';

/** Keeps the fields of later releases, since the digest covers them. */
function whole<Schema extends z.ZodObject>(schema: Schema): Schema {
  return schema.loose() as unknown as Schema;
}

/** The optional kinds are left out while they are empty. */
export const shareSchema = z.object({
  hosts: z.array(shareHostSchema),
  /** The host's peers in the tunnel, and the host itself. */
  peers: z.array(whole(tunnelPeerSchema)).optional(),
  networks: z.array(whole(shareNetworkSchema)),
  endpoints: z.array(z.custom<SharedEndpoint>(isShareEndpoint, 'expected an endpoint')),
  services: z.array(whole(shareServiceSchema)).optional(),
  rules: z.array(whole(shareRuleSchema)).optional(),
  records: z.array(whole(shareRecordSchema)).optional(),
});
export type Share = z.output<typeof shareSchema>;
export type ShareKind = keyof Share;
export type ItemOf<Kind extends ShareKind> = NonNullable<Share[Kind]>[number];
export const shareKinds = Object.keys(shareSchema.shape) as readonly ShareKind[];

const hashes: { [Kind in ShareKind]: (item: ItemOf<Kind>) => Hash } = {
  hosts: hashHost,
  peers: hashPeer,
  networks: hashNetwork,
  endpoints: hashEndpoint,
  services: hashService,
  rules: hashRule,
  records: hashRecord,
};

export function hashItem<Kind extends ShareKind>(kind: Kind, item: ItemOf<Kind>): Hash {
  return hashes[kind](item);
}

/** Returns 16 hexadecimal digits, whatever the order of the items. `KeptShare` is faster. */
export function digestOf(share: Share): string {
  let sum = zeroHash;
  for (const kind of shareKinds)
    for (const item of share[kind] ?? []) sum = addHash(sum, hashItem(kind, item));
  return hashToHex(sum);
}

export function byKind<Value>(valueOf: (kind: ShareKind) => Value): Record<ShareKind, Value> {
  const entries = shareKinds.map((kind) => [kind, valueOf(kind)]);
  return Object.fromEntries(entries) as Record<ShareKind, Value>;
}

/** The difference between two shares: items that replace older ones, and ids to delete. */
export interface ShareDelta {
  put: Share;
  removed: { [Kind in keyof Share]: string[] };
}

const idsSchema = z.array(z.string());
const removedSchema = z.object(
  byKind((kind) => (kind in emptyShare() ? idsSchema : idsSchema.optional())),
);
export const shareDeltaSchema = z.object({
  put: shareSchema,
  removed: removedSchema as unknown as z.ZodType<ShareDelta['removed'], ShareDelta['removed']>,
});

export function emptyShare(): Share {
  return { hosts: [], networks: [], endpoints: [] };
}

export function emptyDelta(): ShareDelta {
  return { put: emptyShare(), removed: { hosts: [], networks: [], endpoints: [] } };
}

/** Adds the item to the delta. Without an item, adds the removal of the id. */
export function addChange(
  delta: ShareDelta,
  kind: ShareKind,
  id: string,
  item?: ItemOf<ShareKind>,
): void {
  const put: Partial<Record<ShareKind, object[] | undefined>> = delta.put;
  if (item === undefined) (delta.removed[kind] ??= []).push(id);
  else (put[kind] ??= []).push(item);
}

/** Returns the arguments of `addChange` that would build the delta. */
export function* changesIn({
  put,
  removed,
}: ShareDelta): Generator<[kind: ShareKind, id: string, item?: ItemOf<ShareKind>]> {
  for (const kind of shareKinds) for (const item of put[kind] ?? []) yield [kind, item.id, item];
  for (const kind of shareKinds) for (const id of removed[kind] ?? []) yield [kind, id];
}
