// The hosts that run NATS, consensus and the services, in a cluster that looks after them itself. The registry keeps their list, agents
// copy it to their hosts, and `skein upkeep` makes each host match.

import * as z from 'zod';
import { registryContract } from './contract';
import { addressOrNameSchema, clusterAccessSchema, managerAddressSchema } from './enrolment';
import { idSchema, referenceSchema, revisionSchema, timeSchema } from './names';

/** Each write waits for a majority, so more managers only make it slower. */
export const maxManagers = 9;

/** `combined`: ipam, registry and gateway are one process, with consensus on a cluster's only manager. `separate`: each is a process of its own. */
export const layoutSchema = z.enum(['combined', 'separate']);
export type Layout = z.output<typeof layoutSchema>;

export const managerEntrySchema = managerAddressSchema.extend({
  /** `leaving`: agents and consensus move away from it. `left`: they have, and it has yet to delete its secrets. */
  state: z.enum(['joining', 'active', 'leaving', 'left']),
  /** The host's key at its promotion. Only this key gets the managers' secrets. */
  publicKey: z.string().optional(),
  /** Absent: the manager keeps the one that it has. */
  layout: layoutSchema.optional(),
});
export type ManagerEntry = z.output<typeof managerEntrySchema>;

/** Which secrets the hosts must load. The secrets themselves are never in the store. */
export const rolloutSchema = z.object({
  generation: z.int().min(0),
  /** Managers that have yet to load them. It is the turn of the first, and that of the workers when there are none. */
  waiting: z.array(idSchema).max(maxManagers),
  /** The old secrets are refused now. */
  isFinished: z.boolean(),
});
export type Rollout = z.output<typeof rolloutSchema>;

/** A manager that was removed while it was down. Its disk still has the secrets of the cluster. */
export const removedManagerSchema = z.object({
  id: idSchema,
  removedAt: timeSchema,
  /** The host's key at its removal. */
  publicKey: z.string().optional(),
});

export const managersRecordSchema = z.object({
  managers: z.array(managerEntrySchema),
  rollout: rolloutSchema.optional(),
  /** Until all secrets are replaced. */
  removed: z.array(removedManagerSchema).optional(),
});
/** With the revision of the record. 0: the cluster has none. */
export const managerListSchema = managersRecordSchema.extend({ revision: revisionSchema });
export type ManagerList = z.output<typeof managerListSchema>;

/** The outcome of the last `skein upkeep` on a host. */
export const upkeepResultSchema = z.object({
  /** Of the list that it has read. */
  revision: revisionSchema,
  /** The host matches that list. */
  isDone: z.boolean(),
  fault: z.string().max(1_000).optional(),
  /** The fact `faultCode` of its error. */
  faultCode: z.string().max(64).optional(),
  hasRootKeys: z.boolean().optional(),
  backupAt: timeSchema.optional(),
  /** Of the secrets that the host has. Absent if it can't replace them. */
  generation: z.int().optional(),
  /** Of a manager: where other hosts reach it now. The registry puts it into the list. */
  address: addressOrNameSchema.optional(),
  otherAddresses: managerAddressSchema.shape.otherAddresses,
  /** Of a manager. Absent if its release has only separate processes. */
  layout: layoutSchema.optional(),
});
export type UpkeepResult = z.output<typeof upkeepResultSchema>;

/** Files in the agent's folder. */
export const upkeepFiles = {
  list: 'managers.json',
  result: 'upkeep.json',
  /** Why the host gets no new copy of the backup, as text. */
  copyFault: 'backup-copy-fault',
  /** While it exists, systemd starts `skein upkeep`. */
  trigger: 'upkeep-wanted',
  /** From `skein join --manager`. */
  wish: 'promotion-wanted',
  /** The agent's answer to the wish, if the cluster has refused it: the reason as text. */
  refusal: 'promotion-refused',
} as const;

export const managerViewSchema = managerEntrySchema.omit({ publicKey: true }).extend({
  /** The one that its upkeep has last reported. Absent if its release has only separate processes. */
  layout: layoutSchema.optional(),
  isUp: z.boolean(),
  /** Its files and services match the list. */
  isCurrent: z.boolean(),
  /** What its state waits for. */
  waitsFor: z.string().optional(),
  /** Why its last upkeep has failed. */
  fault: z.string().optional(),
  /** `not_promoted` if it has joined again with a new key. Absent for other faults. */
  faultCode: z.string().optional(),
  /** The root keys of the cluster are on its disk. */
  hasRootKeys: z.boolean().optional(),
  /** Of its newest scheduled backup, or of its join if it has none. Absent with an external etcd. */
  backupAt: timeSchema.optional(),
});
export type ManagerView = z.output<typeof managerViewSchema>;

export const rolloutViewSchema = rolloutSchema.extend({
  /** The hosts that have not confirmed this generation. `fault`: why their upkeep has failed. */
  behind: z.array(z.object({ id: idSchema, fault: z.string().optional() })),
});
export type RolloutView = z.output<typeof rolloutViewSchema>;
const managersReply = z.object({
  managers: z.array(managerViewSchema),
  revision: revisionSchema,
  rollout: rolloutViewSchema.optional(),
  /** The removed managers whose secrets are still valid. */
  removed: z.array(removedManagerSchema.omit({ publicKey: true })).optional(),
});

export const listManagersContract = registryContract('list-managers', {
  description: 'Lists the managers. Empty in a cluster that was set up by hand.',
  request: z.strictObject({}),
  reply: managersReply,
  idempotent: true,
});
export const recordManagersContract = registryContract('record-managers', {
  description: 'Records the first managers of a cluster. Changes nothing if it has some.',
  request: z.strictObject({
    managers: z
      .array(managerAddressSchema.extend({ address: z.string().max(256) }))
      .min(1)
      .max(maxManagers),
    layout: layoutSchema.optional(),
  }),
  reply: managersReply,
  idempotent: true,
});
export const changeRoleContract = registryContract('change-role', {
  description: 'Starts to make a host a manager or a worker.',
  request: z.strictObject({ host: referenceSchema, role: z.enum(['manager', 'worker']) }),
  reply: managersReply.extend({ host: idSchema }),
  idempotent: true,
});
export const setLayoutContract = registryContract('set-layout', {
  description: 'Tells a manager to run its services in one process, or in one each.',
  request: z.strictObject({ host: referenceSchema, layout: layoutSchema }),
  reply: managersReply,
  idempotent: true,
});
export const rollOutSecretsContract = registryContract('roll-out-secrets', {
  description: 'Tells the hosts which generation of the secrets they must load.',
  request: z.strictObject(rolloutSchema.shape),
  reply: z.object({}),
  idempotent: true,
});
export const followManagersContract = registryContract('follow-managers', {
  description: 'Tells which list of managers a host has and matches, and returns the current one.',
  request: z.strictObject({
    host: idSchema,
    known: revisionSchema,
    upkeep: upkeepResultSchema.optional(),
    /** Granted once, to a host that has just joined with a token for managers. */
    wantsPromotion: z.literal(true).optional(),
  }),
  speaker: 'host',
  reply: managerListSchema,
  idempotent: true,
});

export const secretsRequestSchema = z.strictObject({
  host: idSchema,
  at: timeSchema,
  /** Of `secretsRequestText` with the host's key, in base64. */
  signature: z.string().max(128),
});
export type SecretsRequest = z.output<typeof secretsRequestSchema>;

export const secretsRequestText = ({ host, at }: Omit<SecretsRequest, 'signature'>): string =>
  `skein manager secrets for ${host} at ${at}`;

export const accessReplySchema = z.object({ access: clusterAccessSchema, generation: z.int() });
export type AccessReply = z.output<typeof accessReplySchema>;

/** Another text, so that the signature of one request is of no use for the other. */
export const accessRequestText = ({ host, at }: Omit<SecretsRequest, 'signature'>): string =>
  `skein cluster access for ${host} at ${at}`;
