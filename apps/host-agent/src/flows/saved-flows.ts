// The flows that an agent leaves to the next one, so that an audit survives restarts and boots.

import { flowSchema, shareNetworkSchema } from '@skein/share';
import * as z from 'zod';

const countedElementSchema = z.object({ count: z.number(), expiresInMs: z.number() });
export type CountedElement = z.output<typeof countedElementSchema>;

const savedTableSchema = z.object({
  flows: z.array(flowSchema),
  missed: z.number(),
  /** The last reading. The kernel keeps its counts, which must not be added a second time. */
  elements: z.record(z.string(), countedElementSchema),
  counters: z.record(z.string(), z.number()),
});
export type SavedTable = z.output<typeof savedTableSchema>;

export const savedFlowsSchema = z.array(
  z.object({
    network: shareNetworkSchema,
    since: z.number(),
    isRestarted: z.boolean(),
    table: savedTableSchema,
    called: savedTableSchema,
  }),
);
export type SavedFlows = z.output<typeof savedFlowsSchema>;
