// Whether the container runtimes of hosts have a network. Each agent creates it in them shortly after the cluster has.

import * as z from 'zod';
import { defineContract } from './contract';
import { idSchema } from './names';

export const awaitNetworkContract = defineContract({
  service: 'host-agent',
  verb: 'await-network',
  description: 'Waits until the container runtimes of this host have a network.',
  request: z.strictObject({ networkId: idSchema, waitMs: z.int().min(0).max(30_000) }),
  /** `fault`: why one of them does not have it. */
  reply: z.object({ fault: z.string().optional() }),
  idempotent: true,
  perInstance: true,
});

export const networkInRuntimesSchema = z.object({
  /** Live hosts that may attach to the network, and have not confirmed it. */
  unconfirmed: z.array(z.object({ host: idSchema, reason: z.string() })),
});
export type NetworkInRuntimes = z.output<typeof networkInRuntimesSchema>;
