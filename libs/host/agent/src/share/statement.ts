// A statement: the uses that one host tells another host of a network while the store cannot. An
// entry has facts and no conclusions. So the receiver's share decides which backends serve. Pure.

import { checksSchema, shareEndpointSchema, type ShareEndpoint } from '@skein/contracts';
import { stampSchema } from '@skein/share';
import * as z from 'zod';
import { addressKey } from './current-share';

export const entrySchema = z.object({
  /** The first address, without prefix length. */
  address: z.string(),
  /** Under the grant that the receiver has named in an objection, if it has named one. */
  stamp: stampSchema,
  /** Under the grant that the sender knows, if that is another one. */
  ownStamp: stampSchema.optional(),
  /** Absent: no container runs there. */
  endpoint: shareEndpointSchema.optional(),
  /** Its container has stopped, and the store does not have its names. */
  kept: shareEndpointSchema.optional(),
  /** The names of the services whose backend it is. */
  services: z.array(z.string()).optional(),
  checks: checksSchema.optional(),
  /** Only those that set options of services. */
  labels: z.record(z.string(), z.string()).optional(),
});
export type Entry = z.output<typeof entrySchema>;

/** A stamp that a host knows for another host's address, and that this other host must outbid. */
const objectionSchema = z.object({
  address: z.string().max(49),
  // Half of the numbers are left for outbidding.
  stamp: stampSchema.extend({
    version: z
      .int()
      .min(0)
      .max(2 ** 52),
  }),
});
export type Objection = z.output<typeof objectionSchema>;

export const statementSchema = z.object({
  host: z.string(),
  networkId: z.string(),
  entries: z.array(entrySchema),
  objections: z.array(objectionSchema),
  /** The sender takes the receiver for a host that only publishes ports. */
  isPartial: z.boolean(),
});
export type Statement = z.output<typeof statementSchema>;

/** An entry of another host, as this host keeps it. */
export const heardSchema = entrySchema.extend({
  host: z.string(),
  networkId: z.string(),
  isPartial: z.boolean(),
});
export type Heard = z.output<typeof heardSchema>;

export const heardKey = ({ networkId, address }: Pick<Heard, 'networkId' | 'address'>): string =>
  addressKey(networkId, [address]);

/** Returns the endpoint without the fields that only its own host gets. */
export function forOthers(endpoint: ShareEndpoint): ShareEndpoint {
  const { sandbox: _, engine: __, defaultRoutes: ___, hostPorts: ____, ...shared } = endpoint;
  return shared;
}
