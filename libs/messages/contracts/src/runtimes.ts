// Whether the container runtimes of hosts have a network. Each agent creates it in them shortly after the cluster has.

import * as z from 'zod';
import { agentContract } from './contract';
import { idSchema } from './names';

export const awaitNetworkContract = agentContract('await-network', {
  description: 'Waits until the container runtimes of this host have a network.',
  request: z.strictObject({ networkId: idSchema, waitMs: z.int().min(0).max(30_000) }),
  /** `fault`: why one of them does not have it. */
  reply: z.object({ fault: z.string().optional() }),
  idempotent: true,
});

export const networkInRuntimesSchema = z.object({
  /** Live hosts that may attach to the network, and have not confirmed it. */
  unconfirmed: z.array(z.object({ host: idSchema, reason: z.string() })),
});
export type NetworkInRuntimes = z.output<typeof networkInRuntimesSchema>;
