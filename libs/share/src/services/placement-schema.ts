// What the store and the shares say about the service of a container. placement.ts has the rule.

import * as z from 'zod';

const claimSchema = z.object({
  /** The name of the service in its Compose file, or else that of the container. */
  name: z.string(),
  project: z.string().optional(),
  /** The hosts that its label admits. Absent: any one host. */
  hosts: z.string().optional(),
  /** A container of `compose run` gives its host no right to the service. */
  isOneOff: z.literal(true).optional(),
});
/** The service that a container belongs to, and where its labels let that service run. */
export type Claim = z.output<typeof claimSchema>;

export const placementSchema = claimSchema.extend({
  /** The revision since which the store has had a container of the service. */
  since: z.int(),
  /** Grows with each move of the service. Absent: 0.8.0 has spread the service. */
  moves: z.int().optional(),
  /** The service's record is called `app.blog`, because another project's is called `app`. */
  isQualified: z.literal(true).optional(),
  /** Present if the container is a *second copy*, which gets no clients: the service's hosts. */
  belongsTo: z.array(z.string()).optional(),
});
export type Placement = z.output<typeof placementSchema>;
