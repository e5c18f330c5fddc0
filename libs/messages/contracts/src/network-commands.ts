// Commands to the actor of a network, and the requests that `ipam` passes on to it.

import * as z from 'zod';
import { maxSpares } from '@skein/share';
import { actorContract, defineContract, ipamContract } from './contract';
import { eachOf } from './each-contract';
import { requestKeySchema } from './idempotency';
import { allocationRequestSchema, allocationSchema, maxBatch } from './ipam';
import {
  addressSchema,
  endpointNameSchema,
  idSchema,
  referenceSchema,
  revisionSchema,
} from './names';
import {
  addressRecordSchema,
  causeSchema,
  endpointRecordSchema,
  serviceRecordSchema,
} from './state';
import { keySchema } from './store';

/** A key outside of the network that must still have this revision. 0: it must not exist. */
const conditionSchema = z.strictObject({ key: keySchema, revision: revisionSchema });
/**
 * One for the sender's fencing token, and several for each endpoint: its host, and networks that it must not be in.
 */
const maxConditions = 4 * maxBatch;
const common = {
  cause: causeSchema,
  conditions: z.array(conditionSchema).max(maxConditions).optional(),
  /** The store was restored: services get no new addresses until the hosts have reported theirs. */
  defersServices: z.literal(true).optional(),
  /** With `services: 'auto'`: the hosts whose containers do not count towards a service address. */
  downHosts: z.array(idSchema).optional(),
};
const endpointDraftSchema = endpointRecordSchema.omit({ addresses: true, mac: true });
const endpointIdsSchema = z.array(idSchema).min(1).max(maxBatch);

/** An incorrect record. `record` replaces it, null deletes it. If absent, the actor only reads the record again. */
const repairSchema = z.discriminatedUnion('of', [
  z.strictObject({
    of: z.literal('address'),
    /** The address in sortable form. */
    id: z.string().min(1).max(64),
    record: addressRecordSchema.nullable().optional(),
  }),
  z.strictObject({
    of: z.enum(['mac', 'name']),
    id: z.string().min(1).max(256),
    record: z.strictObject({ endpointId: idSchema }).nullable().optional(),
  }),
  z.strictObject({ of: z.literal('service'), id: endpointNameSchema }),
]);

/**
 * A command to the actor of a network. Only the actor writes the network's addresses, endpoints, names and services.
 */
export const networkCommandSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('attach'),
    endpoints: z
      .array(allocationRequestSchema.extend({ record: endpointDraftSchema }))
      .min(1)
      .max(maxBatch),
    /** Committed in the transaction that attaches the single endpoint. */
    once: requestKeySchema.optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('detach'),
    endpointIds: z.array(idSchema).max(maxBatch),
    /** One of the endpoint's names, if the caller does not know its id. */
    name: endpointNameSchema.optional(),
    /** The containers certainly can't be heard any more, so the addresses are released as well. */
    isSilent: z.boolean(),
    /** Also refuses a pending attach with these ids. */
    isFinal: z.boolean().optional(),
    /** Fails with `precondition_failed` if one of the ids has an endpoint. */
    ifAbsent: z.boolean().optional(),
    /** These of the endpoints keep their addresses for their hosts. */
    keep: z.array(endpointRecordSchema).max(maxBatch).optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('update'),
    record: endpointRecordSchema,
    ifRevision: revisionSchema,
    /** Its host has programmed this record: only releases the floating addresses that the record lacks. */
    isProgrammed: z.literal(true).optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('grantSpares'),
    /** The kept endpoints, which get their addresses and MACs. */
    records: z.array(endpointRecordSchema.omit({ addresses: true, mac: true })).max(maxSpares),
    bootId: z.string(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('use'),
    /** Replaces the attached or kept endpoint of the same host that has these addresses. */
    record: endpointRecordSchema,
    bootId: z.string(),
    /** The container has stopped. */
    isKept: z.boolean(),
    /**
     * The revision of the replaced endpoint. 0: there is none, and the host claims the addresses.
     */
    ifRevision: revisionSchema,
    ...common,
  }),
  z.strictObject({
    kind: z.literal('declareService'),
    record: serviceRecordSchema,
    /** Replaces the record that has this revision. 0: there is none. */
    ifRevision: revisionSchema.optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('settleServices'),
    /** Default: all. */
    names: z.array(endpointNameSchema).max(maxBatch).optional(),
    /** Deletes implied services that have had no backend since this time or longer. */
    idleBefore: z.number().optional(),
    from: endpointNameSchema.optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('restoreServices'),
    services: z
      .array(z.strictObject({ name: endpointNameSchema, addresses: z.array(addressSchema).max(2) }))
      .max(maxBatch),
    from: endpointNameSchema.optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('withdrawService'),
    name: endpointNameSchema,
    ifRevision: revisionSchema.optional(),
    ...common,
  }),
  z.strictObject({
    kind: z.literal('allocate'),
    requests: z.array(allocationRequestSchema).min(1).max(maxBatch),
    ...common,
  }),
  z.strictObject({ kind: z.literal('release'), endpointIds: endpointIdsSchema, ...common }),
  z.strictObject({ kind: z.literal('repair'), repair: repairSchema, ...common }),
]);
export type NetworkCommand = z.output<typeof networkCommandSchema>;

export const commandContract = ipamContract('command', {
  description:
    'Lets the actor of a network attach, detach or update endpoints, or declare services. Safe to repeat.',
  request: z.strictObject({ network: referenceSchema, command: networkCommandSchema }),
  reply: z.object({
    /** For an attach: the addresses and the MAC of each endpoint. */
    allocations: z.array(allocationSchema).optional(),
    /** For a detach: the ids that had an endpoint. */
    detached: z.array(idSchema).optional(),
    /** They were already detached by an earlier execution of the same command. */
    isRepeated: z.literal(true).optional(),
    released: z.int().optional(),
    /** Not all services fitted into the transaction. The same command does the rest, `from` this one. */
    next: endpointNameSchema.optional(),
    /** For a repair: the service could not get an address. */
    hasShortage: z.literal(true).optional(),
    revision: revisionSchema,
  }),
  idempotent: true,
  onTimeout: 'unknown_outcome',
});

export const commandEachContract = eachOf(commandContract);

export const actorCommandContract = defineContract({
  ...commandContract,
  service: 'ipam-actor',
  description: 'Like `command` of `ipam`. Answered by the replica that runs the actor.',
  perInstance: true,
});

export const actorBeliefContract = actorContract('belief', {
  description:
    'Returns digests of the addresses in the actor’s memory, and with `bucket` the addresses behind one digest.',
  request: z.strictObject({ network: idSchema, bucket: z.int().min(0).max(63).optional() }),
  reply: z.object({
    replica: idSchema,
    /** False while the actor is updating its memory. */
    isSettled: z.boolean(),
    digests: z.array(z.string()),
    /** The address in sortable form, and the revision of its record. */
    entries: z.array(z.tuple([z.string(), z.int()])).optional(),
  }),
  idempotent: true,
});
export const actorReloadContract = actorContract('reload', {
  description: 'Lets the actor read its network from the store again.',
  request: z.strictObject({ network: idSchema }),
  reply: z.object({ replica: idSchema }),
  idempotent: true,
});
