// The receivers to which the registry sends the cluster's problems. Their URLs are secrets.

import * as z from 'zod';
import { registryContract } from './contract';
import { anyCaseNameSchema, timeSchema } from './names';

export const maxAlerts = 10;

export const alertUrlSchema = z
  .string()
  .trim()
  .max(2_000)
  .pipe(z.url({ protocol: /^https?$/i, error: 'expected a URL that begins with https://' }))
  .refine(
    (url) => !/^[^/]*\/\/[^/]*%(?![\da-f]{2})/i.test(url),
    'write a % in the password as %25',
  );

export const alertSpecSchema = z.strictObject({
  name: anyCaseNameSchema,
  url: alertUrlSchema,
  isHeartbeat: z.boolean().default(false).meta({
    description: 'Call the URL each minute while nothing is broken, and send no messages.',
  }),
});
export type AlertSpec = z.output<typeof alertSpecSchema>;

export const alertViewSchema = z.object({
  name: z.string(),
  isHeartbeat: z.boolean(),
  server: z.string().optional().meta({ description: 'The host of its URL. Only for admins.' }),
  urlDigest: z.string().optional().meta({ description: 'SHA-256 of its URL. Only for admins.' }),
  waiting: z.int().meta({ description: 'The messages that it has yet to take.' }),
  fault: z.string().optional().meta({ description: 'Why the last call has failed.' }),
  calledAt: timeSchema.optional().meta({ description: 'The last call that it has answered.' }),
});
export type AlertView = z.output<typeof alertViewSchema>;

const ofAlert = z.strictObject({ alert: anyCaseNameSchema });

export const listAlertsContract = registryContract('list-alerts', {
  description: 'Lists the receivers of alerts.',
  request: z.strictObject({}),
  reply: z.object({ alerts: z.array(alertViewSchema) }),
  idempotent: true,
});

export const setAlertContract = registryContract('set-alert', {
  description: 'Adds a receiver of alerts, or replaces the one of that name.',
  request: alertSpecSchema,
  reply: alertViewSchema,
  idempotent: true,
});

export const removeAlertContract = registryContract('remove-alert', {
  description: 'Removes a receiver of alerts, with the messages that wait for it.',
  request: ofAlert,
  reply: z.object({}),
  idempotent: true,
});

export const testAlertContract = registryContract('test-alert', {
  description: 'Calls a receiver of alerts now.',
  request: ofAlert,
  reply: alertViewSchema.pick({ fault: true }),
  idempotent: true,
  timeoutMs: 9_000,
});
