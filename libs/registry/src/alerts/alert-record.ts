// What the store has of one receiver of alerts. The next registry continues from it.

import { problemSchema, timeSchema } from '@skein/contracts';
import * as z from 'zod';

const toldProblemSchema = problemSchema.pick({
  code: true,
  severity: true,
  subject: true,
  title: true,
  detail: true,
  hosts: true,
  remedy: true,
});

const changeSchema = toldProblemSchema.extend({ state: z.enum(['started', 'returned', 'ended']) });
export type ProblemChange = z.output<typeof changeSchema>;

const messageSchema = z.object({
  at: timeSchema,
  changes: z.array(changeSchema),
  /** The changes that did not fit into the message. */
  further: z.int(),
});
export type AlertMessage = z.output<typeof messageSchema>;

const toldSchema = z.object({
  /** The receiver's last news of it. */
  change: changeSchema,
  /** Since when the list lacks it. */
  goneAt: timeSchema.optional(),
});
export type Told = z.output<typeof toldSchema>;

export const alertRecordSchema = z.object({
  name: z.string(),
  isHeartbeat: z.boolean(),
  sealedUrl: z.string(),
  /** By code and subject. */
  told: z.record(z.string(), toldSchema),
  /** The oldest comes first. */
  queue: z.array(messageSchema),
  /** The messages that a full queue has lost since the last delivery. */
  dropped: z.int(),
});
export type AlertRecord = z.output<typeof alertRecordSchema>;
