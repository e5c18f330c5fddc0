// Requests to `registry` about the DNS records of a network. Names and targets travel as the text
// that people type.

import { recordLimits } from '@skein/share';
import * as z from 'zod';
import { registryContract } from './contract';
import { idSchema, nameSchema, referenceSchema, revisionSchema } from './names';
import { page, pageReply } from './page';

const { changesOfRequest } = recordLimits;
const text = z.string().max(1_024);
const fewEnough = `a request changes at most ${changesOfRequest.toLocaleString('en')} records`;

const recordViewSchema = z.object({ name: z.string(), targets: z.array(z.string()) });
export type RecordView = z.output<typeof recordViewSchema>;

export const recordChangesSchema = z.strictObject({
  add: z
    .array(
      z.strictObject({
        name: text.meta({ description: 'Such as `db`, `db.example.com` or `*.example.com`.' }),
        targets: z.array(text).max(64).meta({
          description: 'Addresses, or the name of one service, container or outside server.',
        }),
      }),
    )
    .max(changesOfRequest, fewEnough)
    .default([])
    .meta({ description: 'Each replaces the record of its name.' }),
  remove: z.array(text).max(changesOfRequest, fewEnough).default([]),
});

export const listRecordsContract = registryContract('list-records', {
  description: 'Lists the DNS records of a network.',
  request: z.strictObject({ network: referenceSchema, ...page }),
  reply: z.object({ records: z.array(recordViewSchema), ...pageReply }),
  idempotent: true,
});

export const changeRecordsContract = registryContract('change-records', {
  description:
    'Adds and removes DNS records. Answers when the hosts of the network have them, or after `waitMs` with those that do not.',
  request: recordChangesSchema.extend({
    network: referenceSchema,
    waitMs: z.int().min(0).max(30_000).default(3_000),
  }),
  reply: z.object({
    network: nameSchema,
    /** A record that has changed is in both lists. */
    added: z.array(recordViewSchema),
    removed: z.array(recordViewSchema),
    recordCount: z.int(),
    /** Sentences about records that do not resolve as one may expect. */
    warnings: z.array(z.string()),
    revision: revisionSchema,
    behind: z.array(idSchema),
  }),
  idempotent: false,
  timeoutMs: 15_000,
});
