// The cluster's list of problems (P15), and the mutes of operators. The codes are declared in
// libs/messages/problems.

import * as z from 'zod';
import { registryContract } from './contract';
import { idSchema, referenceSchema, revisionSchema, timeSchema } from './names';

/** Any code is accepted, since a newer release may know more. */
const codeSchema = z.string().regex(/^[a-z][a-z0-9_]{0,63}$/);
const subjectSchema = z.string().min(1).max(512);

/** A command without a host runs wherever `skein` reaches the cluster. */
export const remedyStepSchema = z.discriminatedUnion('action', [
  z.object({ action: z.literal('run'), command: z.string(), host: z.string().optional() }),
  z.object({ action: z.literal('boot'), host: z.string() }),
]);
export type RemedyStep = z.output<typeof remedyStepSchema>;

export const problemSchema = z.object({
  code: codeSchema,
  severity: z.enum(['broken', 'warning']),
  subjectKind: z.enum(['cluster', 'host', 'network', 'service', 'container', 'device']),
  subject: subjectSchema.meta({
    description:
      '`cluster`, the name of a host or a network, or `NETWORK/NAME`. `:PORT` may follow.',
  }),
  title: z.string().meta({ description: 'The heading of `detail`, such as `host h1`.' }),
  detail: z.string(),
  network: z.string().optional(),
  hosts: z.array(idSchema).optional().meta({ description: 'The ids of the hosts concerned.' }),
  remedy: z.array(remedyStepSchema).optional(),
  since: timeSchema.optional(),
  followsFrom: z
    .object({ code: codeSchema, subject: subjectSchema })
    .optional()
    .meta({ description: 'The listed problem that causes this one.' }),
  isMuted: z.literal(true).optional(),
  isNote: z.literal(true).optional().meta({
    description: 'A fact about a set-up that works. Only a fresh list has it.',
  }),
});
export type Problem = z.output<typeof problemSchema>;

export const maxReportedProblems = 64;
export const maxReportedLength = 1_000;

/** A problem as an agent reports it. Without a network, its subject is the agent's host. */
export const reportedProblemSchema = z.object({
  code: codeSchema,
  network: z.string().max(128).optional(),
  /** The service or the container in that network. */
  name: z.string().max(260).optional(),
  /** What the agent has seen. The table adds the remedy. */
  detail: z.string().max(maxReportedLength),
  /** It may be part of a normal start or of a single try, so only a fresh list has it. */
  isTentative: z.literal(true).optional(),
});
export type ReportedProblem = z.output<typeof reportedProblemSchema>;

export const problemQuerySchema = z.strictObject({
  fresh: z.boolean().optional().meta({
    description: 'Check everything now, and also list the problems that have only just begun.',
  }),
  host: referenceSchema.optional(),
  network: referenceSchema.optional(),
  subject: subjectSchema.optional(),
});
export type ProblemQuery = z.output<typeof problemQuerySchema>;

export const listProblemsContract = registryContract('list-problems', {
  description: 'Lists the problems of the cluster, the most urgent first.',
  request: problemQuerySchema,
  reply: z.object({ problems: z.array(problemSchema), revision: revisionSchema }),
  idempotent: true,
  timeoutMs: 9_000,
});

export const muteSchema = z.strictObject({ code: codeSchema, subject: subjectSchema });
export type Mute = z.output<typeof muteSchema>;

/** All of them are one value in the store. */
export const maxMutes = 1_000;
export const mutesSchema = z.object({ mutes: z.array(muteSchema) });
export const muteChangesSchema = z.strictObject({
  add: z.array(muteSchema).max(maxMutes).default([]),
  remove: z.array(muteSchema).max(maxMutes).default([]),
});
