// Requests that change a network or an endpoint in use, and the options of new networks. `ipam` commits a change; `registry` waits for the hosts.

import { egressRouteSchema, routingLimits, sharedOptionsShape } from '@skein/share';
import * as z from 'zod';
import { ipamContract, registryContract } from './contract';
import { programmedShape } from './faults';
import { withMaxEntries } from './maximums';
import { labelChangesSchema, referenceSchema, revisionSchema } from './names';
import { ifRevisionsSchema } from './precondition';
import { allowedAddressesSchema, endpointViewSchema, networkViewSchema } from './registry';
import { networkRecordSchema } from './state';

/** One change can delete all routes of a network, and add as many. */
const routeChanges = <Route extends z.ZodType>(route: Route) =>
  withMaxEntries(z.record(z.string().max(64), route.nullable()), 2 * routingLimits.routesOfNetwork);

/** Absent fields stay as they are. */
export const networkChangeSchema = z.strictObject({
  ...sharedOptionsShape,
  mtu: networkRecordSchema.shape.mtu
    .nullable()
    .meta({ description: 'Null: the largest that all its hosts support.' }),
  labels: labelChangesSchema
    .optional()
    .meta({ description: 'Sets these labels, and removes those that are null.' }),
  routes: routeChanges(referenceSchema).optional().meta({
    description:
      'Sends each prefix through an endpoint or a floating address. Null deletes the route.',
  }),
  egressRoutes: routeChanges(egressRouteSchema.strict()).optional().meta({
    description:
      'Lets the traffic to each prefix leave through the first of `hosts` that answers, and never through another host. Null deletes the route.',
  }),
});
export type NetworkChange = z.output<typeof networkChangeSchema>;

const change = {
  network: referenceSchema,
  change: networkChangeSchema,
  ifRevisions: ifRevisionsSchema,
};

export const changeNetworkContract = ipamContract('change-network', {
  description: 'Changes the MTU, labels and options of a network, if its hosts can follow.',
  request: z.strictObject({
    ...change,
    /** All hosts have programmed the pending fence. */
    isFenceProgrammed: z.literal(true).optional(),
  }),
  reply: z.object({ network: networkRecordSchema, revision: revisionSchema }),
  idempotent: false,
});

const waitMs = z.int().min(0).max(30_000).default(3_000);

export const updateNetworkContract = registryContract('update-network', {
  description:
    'Changes a network. Answers when every live host of it has programmed the change, or after `waitMs` with the hosts that have not.',
  request: z.strictObject({
    ...change,
    waitMs,
    /** A route may lead to a name or a floating address that no endpoint has yet. */
    allowAbsent: z.boolean().optional(),
  }),
  reply: networkViewSchema.extend(programmedShape),
  idempotent: false,
  timeoutMs: 15_000,
});

export const endpointChangeSchema = z.strictObject({ allowedAddresses: allowedAddressesSchema });

export const updateEndpointContract = registryContract('update-endpoint', {
  description:
    'Replaces the allowed addresses of an endpoint, and waits for the hosts like an attach.',
  request: endpointChangeSchema.extend({
    network: referenceSchema,
    endpoint: referenceSchema,
    ifRevisions: ifRevisionsSchema,
    waitMs,
  }),
  reply: endpointViewSchema.extend(programmedShape),
  idempotent: false,
  timeoutMs: 15_000,
});

export const networkDefaultsSchema = z.strictObject(sharedOptionsShape);

export const networkDefaultsContract = ipamContract('network-defaults', {
  description: 'Returns the options that new networks get, after setting those in `change`.',
  request: z.strictObject({
    change: networkDefaultsSchema.default({}),
    ifRevisions: ifRevisionsSchema,
  }),
  /** `revision`: when they last changed, or 0. */
  reply: z.object({ ...sharedOptionsShape, revision: revisionSchema }),
  idempotent: true,
});
