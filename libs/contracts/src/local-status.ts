// What an agent tells programs on its own machine, which may have no gateway: `skein agent install` and `skein doctor`.

import * as z from 'zod';
import { hostFaultSchema } from './faults';
import { idSchema } from './names';
import { reachabilitySchema } from './reachability';

/** In the agent's identity folder. The agent writes its status as JSON to each connection, and closes it. */
export const statusSocketName = 'status.sock';

export const localStatusSchema = z.object({
  host: idSchema,
  /** Why the host is not up. Absent: the registry answers it, and has sent its share. */
  trouble: z.string().optional(),
  faults: z.array(hostFaultSchema),
  /** The worst path to each host, with the name of its network. */
  paths: z.array(reachabilitySchema.extend({ network: z.string() })),
});
export type LocalStatus = z.output<typeof localStatusSchema>;
