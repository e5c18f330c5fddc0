// How a host joins: an admin creates a token. The host's agent creates a key, joins with the token, and gets a
// credential that can be renewed until the host is removed. The key's seed never leaves the host.

import * as z from 'zod';
import { registryContract } from './contract';
import { longListReply, longListRequest } from './long-list';
import {
  addressSchema,
  cidrSchema,
  idSchema,
  labelsSchema,
  revisionSchema,
  timeSchema,
  trustedLabelsSchema,
} from './names';
import { causeSchema } from './state';

/** Identifies a host for NATS: the public key of an nkey of type `user`. */
export const publicKeySchema = z.string().regex(/^U[A-Z2-7]{55}$/, 'expected a public user nkey');

/** The text of a join token: its id, and its secret in base64url. */
export const joinTokenPattern = /^skein-join-([a-z0-9]{1,32})-([A-Za-z0-9_-]{16,128})$/;

export const joinTokenRecordSchema = z.object({
  id: idSchema,
  /** SHA-256 of the secret, in hexadecimal. The token itself is shown once and not stored. */
  digest: z.string(),
  /** The only host that may use it. Absent: any host whose id is free. */
  host: idSchema.optional(),
  uses: z.int(),
  usesLeft: z.int(),
  expiresAt: timeSchema,
  isRevoked: z.literal(true).optional(),
  /** Container engines of hosts that join with it may create networks in the cluster. */
  declares: z.literal(true).optional(),
  /** Hosts that join with it may become managers. */
  manager: z.literal(true).optional(),
  /** Hosts that join with it get these labels. */
  trustedLabels: labelsSchema.optional(),
  created: causeSchema,
});
export type JoinTokenRecord = z.output<typeof joinTokenRecordSchema>;

export const hostIdentityRecordSchema = z.object({
  host: idSchema,
  publicKey: z.string(),
  /** Id of the token with which it joined. */
  joinToken: idSchema,
  /** Copied from its token. */
  declares: z.literal(true).optional(),
  /** Its token allows it to promote itself, and it has not done so yet. */
  manager: z.literal(true).optional(),
  /** Copied from its token. Its next registration moves them to the host's record. */
  trustedLabels: labelsSchema.optional(),
  /** Its author is that of the token. */
  joined: causeSchema,
});
export type HostIdentityRecord = z.output<typeof hostIdentityRecordSchema>;

export const joinTokenViewSchema = joinTokenRecordSchema
  .omit({ digest: true, isRevoked: true })
  .extend({ state: z.enum(['usable', 'expired', 'used_up', 'revoked']) });
export type JoinTokenView = z.output<typeof joinTokenViewSchema>;

const minuteMs = 60_000;

export const createJoinTokenContract = registryContract('create-join-token', {
  description: 'Creates a join token for new hosts. The token is only shown in this answer.',
  request: z.strictObject({
    host: idSchema.optional(),
    ttlMs: z
      .int()
      .min(minuteMs)
      .max(7 * 24 * 60 * minuteMs)
      .default(60 * minuteMs),
    /** Number of hosts that can join. 1 for a token that names its host. */
    uses: z.int().min(1).max(1_000).default(1),
    /** Whether container engines of these hosts may create networks in the cluster. */
    declares: z.boolean().default(false),
    /** Whether these hosts may join as managers. */
    manager: z.boolean().optional(),
    /** Labels that these hosts get and can't change. */
    trustedLabels: trustedLabelsSchema.optional(),
  }),
  reply: joinTokenViewSchema.extend({ token: z.string(), revision: revisionSchema }),
  idempotent: false,
});
export const listJoinTokensContract = registryContract('list-join-tokens', {
  description:
    'Lists join tokens without their secrets. Expired and revoked tokens are listed for one more day.',
  request: z.strictObject(longListRequest),
  reply: z.object({
    tokens: z.array(joinTokenViewSchema),
    revision: revisionSchema,
    ...longListReply,
  }),
  idempotent: true,
});
export const revokeJoinTokenContract = registryContract('revoke-join-token', {
  description: 'Revokes a join token. Hosts that have joined with it stay in the cluster.',
  request: z.strictObject({ id: idSchema }),
  reply: z.object({ revision: revisionSchema }),
  idempotent: true,
});

export const checkJoinContract = registryContract('check-join', {
  description: 'Checks that a host could join with a token. Does not count as a use.',
  request: z.strictObject({
    token: z.string().min(1).max(256),
    host: idSchema,
    vtep: addressSchema,
    /** Its address outside its NAT. The gateway adds it. */
    publicAddress: addressSchema.optional(),
    bootId: z.string().max(64).optional(),
    /** Prefixes that the host routes. */
    routes: z.array(cidrSchema).max(256).optional(),
    /** It wants to be a manager. */
    manager: z.boolean().optional(),
  }),
  reply: z.object({
    /** Some hosts that are up and may talk to it in clear, with `address:port` of their gossip. */
    peers: z.array(
      z.object({ host: idSchema, gossip: z.string(), publicAddress: z.string().optional() }),
    ),
    /** It would talk to some host through the tunnel, in all networks. */
    needsTunnel: z.literal(true).optional(),
    /** Names of some hosts that are up and cannot make a tunnel. Absent: none. */
    hostsWithoutTunnel: z.array(z.string()).optional(),
    /** Networks with a subnet that the host routes elsewhere. */
    overlaps: z.array(z.object({ network: z.string(), route: z.string() })),
  }),
  idempotent: true,
});
export const leaveHostContract = registryContract('leave-host', {
  description:
    'Removes the host that asks, if it has no endpoints. It can join again with a token.',
  request: z.strictObject({
    host: idSchema,
    dryRun: z.boolean().default(false),
    /** The boot id of the machine that asks. A clone has the host's key, but not its boot id. */
    bootId: z.string().max(64).optional(),
  }),
  speaker: 'host',
  reply: z.object({}),
  idempotent: true,
});

const credentialSchema = z.object({
  /** NATS user JWT of this host. Usable only with the key's seed. */
  jwt: z.string(),
  /** Validity of the JWT, counted from when it was signed. */
  ttlMs: z.int(),
});
export const joinContract = registryContract('join', {
  description:
    'Exchanges a join token for the NATS credential of a host. Requested by the NATS user `join`.',
  request: z.strictObject({
    token: z.string().min(1).max(256),
    host: idSchema,
    publicKey: publicKeySchema,
  }),
  reply: credentialSchema,
  idempotent: true,
  isPublic: true,
  maxBodyBytes: 1_024,
});
/** Needs no proof of identity: the answer can't be used without the seed of the host's key. */
export const renewCredentialContract = registryContract('renew-credential', {
  description: 'Renews the NATS credential of a host that has joined with this key.',
  request: z.strictObject({ host: idSchema, publicKey: publicKeySchema }),
  reply: credentialSchema,
  idempotent: true,
  isPublic: true,
  maxBodyBytes: 1_024,
});
