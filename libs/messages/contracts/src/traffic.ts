// Traffic: between hosts, as the receiving host counts it, and of each service.

import * as z from 'zod';
import { agentContract, registryContract } from './contract';
import { idSchema, nameSchema, referenceSchema, revisionSchema } from './names';

const countersSchema = z.object({
  /** Counted since the receiving host allowed the sending one. Includes the agents' probes. */
  frames: z.int(),
  /** Size in the underlay, including the overlay's headers. */
  bytes: z.int(),
});

export const agentTrafficContract = agentContract('traffic', {
  description:
    'Counts the overlay traffic received from each other host. Read from the kernel on request.',
  request: z.strictObject({}),
  reply: z.object({
    host: idSchema,
    from: z.array(countersSchema.extend({ host: idSchema, networkId: idSchema })),
  }),
  idempotent: true,
});

export const trafficContract = registryContract('traffic', {
  description: 'Counts the overlay traffic between hosts, as measured by the receiving host.',
  request: z.strictObject({}),
  reply: z.object({
    revision: revisionSchema,
    /** Hosts that are up but did not answer in time, so the traffic that they received is not known. */
    silent: z.array(idSchema),
    ways: z.array(
      countersSchema.extend({
        from: idSchema,
        to: idSchema,
        networkId: idSchema,
        /** When the counters were read. Two readings give a rate. */
        at: z.number(),
      }),
    ),
  }),
  idempotent: true,
  timeoutMs: 4_000,
});
export type Traffic = z.output<typeof trafficContract.reply>;

/** So many fit into one message. The services with the fewest bytes are left out. */
const maxCountedServices = 2_000;

const serviceBytesSchema = z.object({
  network: nameSchema,
  project: z.string().optional(),
  /** Or the name of a container without a service. */
  service: z.string(),
  /** What its containers on one host have sent and received, also to and from the outside. */
  sentBytes: z.number(),
  receivedBytes: z.number(),
});
export type ServiceBytes = z.output<typeof serviceBytesSchema>;

export const agentServiceTrafficContract = agentContract('service-traffic', {
  description: 'Counts the bytes of each service on this host. Read from the kernel on request.',
  request: z.strictObject({ networkId: idSchema.optional() }),
  reply: z.object({ services: z.array(serviceBytesSchema) }),
  idempotent: true,
});

export const serviceTrafficContract = registryContract('service-traffic', {
  description: 'Counts the bytes that each service has sent and received, on each host.',
  request: z.strictObject({ network: referenceSchema.optional() }),
  reply: z.object({
    /** `at`: when the counters were read. Two readings give a rate. */
    services: z.array(serviceBytesSchema.extend({ host: idSchema, at: z.number() })),
    /** Hosts that are up but did not answer in time. */
    silent: z.array(idSchema),
  }),
  idempotent: true,
  timeoutMs: 4_000,
});
export type ServiceTraffic = z.output<typeof serviceTrafficContract.reply>;

export function busiestServices<Bytes extends ServiceBytes>(all: readonly Bytes[]): Bytes[] {
  const total = ({ sentBytes, receivedBytes }: Bytes): number => sentBytes + receivedBytes;
  return all.toSorted((one, other) => total(other) - total(one)).slice(0, maxCountedServices);
}
