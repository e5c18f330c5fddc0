// Requests about the tunnel between hosts: their public keys, the rotation of keys, and handshakes.

import { measuredPathsSchema } from '@skein/share';
import * as z from 'zod';
import { agentContract, registryContract } from './contract';
import { idSchema, nameSchema, referenceSchema, revisionSchema, timeSchema } from './names';
import { page, pageReply } from './page';
import { hostTunnelSchema, tunnelKeySchema } from './state';

const { publicKey } = tunnelKeySchema.shape;
const ownKeys = {
  port: hostTunnelSchema.shape.port,
  /** Oldest first. */
  keys: z.array(tunnelKeySchema.omit({ since: true })).max(2),
};

export const publishKeysContract = registryContract('publish-keys', {
  description:
    'Commits the public keys of a host. Fails with `host_conflict` if the newest has the address of another key.',
  request: z
    .strictObject({
      host: idSchema,
      ...ownKeys,
      /** The committed keys, as the host knows them. So a late request changes nothing. */
      replaces: z.array(publicKey).max(2),
    })
    .refine(({ keys }) => keys.length > 0 && keys[0]?.slot !== keys[1]?.slot, {
      path: ['keys'],
      message: 'expected one key, or two with different slots',
    }),
  speaker: 'host',
  reply: z.object({ revision: revisionSchema }),
  idempotent: true,
});

export const maxReportedNeighbors = 1_024;

export const reportPathsContract = registryContract('report-paths', {
  description: 'Tells what a host has measured of the paths to the hosts of other sites.',
  request: z.strictObject({
    host: idSchema,
    ...measuredPathsSchema.shape,
    /**
     * Those that have answered at their private addresses, in the tunnel and at the port of gossip.
     */
    neighbors: z.array(idSchema).max(maxReportedNeighbors),
  }),
  speaker: 'host',
  reply: z.object({}),
  idempotent: true,
});

export const tunnelStatusContract = agentContract('tunnel-status', {
  description: "Returns the state of this host's tunnel, after waiting for first handshakes.",
  request: z.strictObject({
    /** The peers to wait for. There is no wait for one that has been without a handshake for long. */
    peers: z.array(idSchema).max(65_536).default([]),
    waitMs: z.int().min(0).max(30_000).default(0),
  }),
  reply: z.object({
    ...ownKeys,
    /** Those of `peers` without a recent handshake. */
    unreached: z.array(idSchema),
    /** Peers with which it may still use an old key, its own or theirs. */
    usesOldKeyWith: z.array(idSchema),
    /** The networks that it keeps encrypted, whatever its share says (P9). */
    encrypted: z.array(z.object({ id: idSchema, timesDecrypted: z.int().optional() })),
  }),
  idempotent: true,
});
export type TunnelStatus = z.output<typeof tunnelStatusContract.reply>;

export const hostKeySchema = z.object({
  host: idSchema,
  name: nameSchema,
  /** The newest, and when the registry accepted it. */
  publicKey,
  since: timeSchema,
  /** `due`: the host must make a new key. `rotating`: its old key is still accepted. */
  state: z.enum(['current', 'due', 'rotating']),
  /** Names of the hosts that the rotation waits for. At most `maxAwaitedHosts`. */
  waitsFor: z.array(nameSchema).optional(),
});
export type HostKey = z.output<typeof hostKeySchema>;
export const maxAwaitedHosts = 10;

export const listHostKeysContract = registryContract('list-host-keys', {
  description: 'Lists the public keys of the hosts that have used the tunnel.',
  request: z.strictObject(page),
  reply: z.object({ keys: z.array(hostKeySchema), ...pageReply }),
  idempotent: true,
});

export const rotateHostKeysContract = registryContract('rotate-host-keys', {
  description: 'Tells hosts to replace their keys. Answers when that is committed.',
  request: z.strictObject({
    hosts: z
      .array(referenceSchema)
      .min(1)
      .max(1_024)
      .optional()
      .meta({ description: 'Default: all that have a key.' }),
  }),
  reply: z.object({ hosts: z.array(idSchema), revision: revisionSchema }),
  idempotent: true,
  timeoutMs: 15_000,
});
