// Requests to `registry` about services: a name on a network for all endpoints that were attached with it. A service
// exists without a record while it has backends. A declared service also exists, and is monitored, without any. A name or
// alias that several containers share is a service too.

import { serviceOptionsSchema } from '@skein/share';
import * as z from 'zod';
import { registryContract } from './contract';
import {
  addressSchema,
  anyCaseNameSchema,
  cidrSchema,
  endpointNameSchema,
  givenLabelsSchema,
  idSchema,
  labelChangesSchema,
  nameSchema,
  newEndpointNameSchema,
  referenceSchema,
  revisionSchema,
  timeSchema,
} from './names';
import { page, pageReply } from './page';
import { publishingSchema } from './published-ports';
import { ifRevisionsSchema } from './precondition';
import { serviceRecordSchema, unreadySchema } from './state';

export const backendSchema = z.object({
  endpointId: idSchema,
  name: endpointNameSchema,
  /** The name of its container, if another endpoint holds that name. */
  sharedName: endpointNameSchema.optional(),
  host: idSchema,
  addresses: z.array(cidrSchema),
  /** The service's name resolves only to `live` backends. */
  state: z.enum(['live', 'suspended']),
  /** Why it is suspended. With `live`: it is unready, and so are all the others. */
  reason: z
    .enum([
      'host_down',
      'host_drained',
      ...unreadySchema.options,
      'check_failing',
      'check_pending',
      'second_copy',
    ])
    .optional(),
  /** Why its health check fails. */
  detail: z.string().optional(),
});
export type Backend = z.output<typeof backendSchema>;

export const maxListedBackends = 1_000;

export const serviceViewSchema = z.object({
  network: nameSchema,
  networkId: idSchema,
  name: endpointNameSchema,
  /** One for each family, if the network's option `services` gives it any. */
  addresses: z.array(addressSchema).optional(),
  /** Addresses of earlier containers that still lead to it, since clients may remember them. */
  formerAddresses: z.array(addressSchema).optional(),
  /** Those in effect: its own, and those of its backends' labels. */
  options: serviceOptionsSchema.optional(),
  /** When it is deleted, unless it gets a backend or is declared. */
  expiresAt: timeSchema.optional(),
  /** The Compose project or Swarm stack that it belongs to. */
  project: z.string().optional(),
  /** The backend to which its name resolves whatever its health, as on a bridge. */
  resolvesTo: idSchema.optional(),
  /** For how long the active registry has seen all of its running backends unready. */
  unreadyForMs: z.int().optional(),
  /**
   * For how long the active registry has seen one container behind an address that nobody has
   * asked for.
   */
  aloneForMs: z.int().optional(),
  /** Why it does not work as configured. */
  faults: z.array(z.string()).optional(),
  /** Who declared it, and when. Absent: it exists only because of its backends. */
  declared: serviceRecordSchema.shape.created.optional(),
  labels: serviceRecordSchema.shape.labels.optional(),
  live: z.int(),
  suspended: z.int(),
  /** Sorted by name, at most `maxListedBackends`. The counts include all. */
  backends: z.array(backendSchema),
  /** Absent: it has no published ports, and no label asks for any. */
  publishing: publishingSchema.optional(),
  /** The newest revision of its record and its backends. */
  revision: revisionSchema,
});
export type ServiceView = z.output<typeof serviceViewSchema>;

const { affinity, prefersLocal, check, resetsOnFailure, hasAddress } = serviceOptionsSchema.shape;
const newOptionsSchema = z.strictObject({
  affinity,
  prefersLocal,
  check: check.unwrap().strict().optional(),
  resetsOnFailure,
  hasAddress: hasAddress.nullable().meta({
    description: 'With `services: auto`, the default is true. Null leaves it to the backends.',
  }),
});

/** Absent fields stay as they are, and null removes one. */
export const serviceChangeSchema = z.strictObject({
  options: z
    .strictObject({
      affinity: affinity.nullable(),
      prefersLocal: prefersLocal.nullable(),
      check: newOptionsSchema.shape.check.nullable(),
      resetsOnFailure: resetsOnFailure.nullable(),
      hasAddress: hasAddress.nullable(),
    })
    .optional(),
  labels: labelChangesSchema.optional(),
});

const one = { network: referenceSchema, service: anyCaseNameSchema };

export const listServicesContract = registryContract('list-services', {
  description: 'Lists the services of a network and their backends.',
  request: z.strictObject({ network: referenceSchema, ...page }),
  reply: z.object({ services: z.array(serviceViewSchema), ...pageReply }),
  idempotent: true,
});
export const getServiceContract = registryContract('get-service', {
  description: 'Returns a service and its backends.',
  request: z.strictObject(one),
  reply: serviceViewSchema,
  idempotent: true,
});
export const declareServiceContract = registryContract('declare-service', {
  description: 'Creates a service that exists even without backends.',
  request: z.strictObject({
    network: referenceSchema,
    name: newEndpointNameSchema,
    labels: givenLabelsSchema.default({}),
    options: newOptionsSchema.optional(),
    /** An id chosen by the caller, the same for each repetition. It makes the request safe to repeat. */
    command: idSchema.optional(),
  }),
  reply: serviceViewSchema,
  idempotent: true,
  onTimeout: 'unknown_outcome',
});
export const updateServiceContract = registryContract('update-service', {
  description: 'Changes the options and labels of a service. It then exists even without backends.',
  request: z.strictObject({ ...one, change: serviceChangeSchema, ifRevisions: ifRevisionsSchema }),
  reply: serviceViewSchema,
  idempotent: true,
  onTimeout: 'unknown_outcome',
});
export const moveServiceContract = registryContract('move-service', {
  description:
    'Gives a service to another host. Its containers on other hosts then get no clients, and do not start again. No data moves.',
  request: z.strictObject({
    ...one,
    host: referenceSchema,
    /** Only tells what the move would do. */
    dryRun: z.boolean().optional(),
  }),
  reply: z.object({
    /** With its project, as in `db.shop`. */
    service: z.string(),
    host: idSchema,
    /** The service moves in all networks that its containers are in. */
    networks: z.array(nameSchema),
    formerCopies: z.array(z.object({ name: endpointNameSchema, host: idSchema })),
    /** The label `skein.hosts` of its containers, if that does not admit the new host. */
    excludingLabel: z.string().optional(),
    revision: revisionSchema,
  }),
  idempotent: true,
});
export const withdrawServiceContract = registryContract('withdraw-service', {
  description: 'Deletes a service and releases its addresses. Refused while it has backends.',
  request: z.strictObject({
    ...one,
    /** Revisions of the declaration. */
    ifRevisions: ifRevisionsSchema,
    /** A service with backends loses only its declaration, and is then implied by them. */
    keepBackends: z.boolean().optional(),
  }),
  reply: z.object({ revision: revisionSchema }),
  idempotent: false,
});
