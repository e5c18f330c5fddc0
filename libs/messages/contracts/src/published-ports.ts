// Requests to `registry` about published ports: ports of the hosts that lead to a service.

import * as z from 'zod';
import { publishedPortSchema } from '@skein/share';
import { registryContract } from './contract';
import { networkFaultSchema } from './faults';
import {
  anyCaseNameSchema,
  endpointNameSchema,
  idSchema,
  givenLabelsSchema,
  referenceSchema,
  revisionSchema,
} from './names';

export const publishingSchema = z.object({
  ports: z.array(publishedPortSchema),
  /** Number of hosts that are up and accept one of the ports. */
  hostCount: z.int(),
  /** Hosts that should accept a port, or have a backend, but lack a feature for it. This and the next lists are cut at `maxListedFaults`. */
  unsupportedHosts: z.array(idSchema),
  /** Backends whose default route uses another network. They see their gateway's address instead of the client's. */
  masqueraded: z.array(endpointNameSchema),
  /** Why a backend's label `skein.publish` has no effect. */
  labelFaults: z.array(z.string()),
  /** Why a host does not accept a port, such as a local program that has it. */
  hostFaults: z.array(networkFaultSchema),
});
export type Publishing = z.output<typeof publishingSchema>;

const request = {
  network: referenceSchema,
  service: anyCaseNameSchema,
  waitMs: z.int().min(0).max(30_000).default(3_000),
};
/** Each as `[ADDRESS:]PORT[:TARGET][/udp]`. */
const portTexts = z.array(z.string().max(1_024)).min(1).max(256);
const reply = publishingSchema.extend({
  revision: revisionSchema,
  /** Hosts that had not programmed the change in time, or failed to. */
  behind: z.array(idSchema),
});

export const publishPortsContract = registryContract('publish-ports', {
  description:
    'Publishes ports of a service on hosts, all or none. Answers when the hosts have programmed them, or after `waitMs`.',
  request: z.strictObject({
    ...request,
    ports: portTexts,
    /** Only on hosts with all of these labels. An empty value matches any. */
    hosts: givenLabelsSchema.optional(),
  }),
  reply,
  idempotent: true,
  onTimeout: 'unknown_outcome',
});

export const unpublishPortsContract = registryContract('unpublish-ports', {
  description:
    'Removes published ports of a service. Answers when the hosts have closed them, or after `waitMs`.',
  request: z.strictObject({ ...request, ports: z.union([portTexts, z.literal('all')]) }),
  reply,
  idempotent: false,
});
