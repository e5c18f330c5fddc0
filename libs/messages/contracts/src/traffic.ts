// Overlay traffic between hosts, counted by the receiving host for each network and sender.

import * as z from 'zod';
import { agentContract, registryContract } from './contract';
import { idSchema, revisionSchema } from './names';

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
