// Schemas of queries, bodies and replies that many routes share. They convert text to the types of
// the contracts.

import { revisionSchema } from '@skein/contracts';
import { cidrText, parseCidr } from '@skein/ip';
import * as z from 'zod';
import type { Query } from './route';

/** A whole number in a query. */
export function queryInteger(bounds: { min: number; max: number }, description: string) {
  return z
    .string()
    .regex(/^\d{1,15}$/, 'expected a whole number')
    .transform(Number)
    .pipe(z.int().min(bounds.min).max(bounds.max))
    .meta({
      description,
      override: { type: 'integer', pattern: undefined, minimum: bounds.min, maximum: bounds.max },
    });
}

export function queryFlag(description: string) {
  return z
    .enum(['true', 'false'])
    .transform((text) => text === 'true')
    .meta({ description, override: { type: 'boolean', enum: undefined } });
}

export const pageQuery = z.strictObject({
  limit: queryInteger({ min: 1, max: 1_000 }, 'Maximum number of items per page.').optional(),
  cursor: z
    .string()
    .min(1)
    .max(256)
    .optional()
    .meta({ description: '`cursor` of the previous page.' }),
});
export type Paged = Query<typeof pageQuery>;

export const waitQuery = z.strictObject({
  wait: queryInteger(
    { min: 0, max: 30_000 },
    'How long to wait, in milliseconds, until all hosts have programmed the change. Default 3000.',
  ).optional(),
});
export type Waiting = Query<typeof waitQuery>;

export const revisionReply = z.object({ revision: revisionSchema });

/** The body of an action that has no arguments. */
export const emptyBody = { body: z.strictObject({}), bodyExample: {} };

export const maxRevision = Number.MAX_SAFE_INTEGER;

/** Whether a prefix of a request, in any notation, is the stored one. */
export function isSameCidr(stored: string | undefined, given: string): boolean {
  const parsed = parseCidr(given);
  return parsed.ok && cidrText(parsed.value) === stored;
}

/** Added to the wait for hosts: time for the commit, and for an election if one is needed. */
const commitMarginMs = 12_000;

export function waitOf({ wait: waitMs = 3_000 }: z.output<typeof waitQuery>) {
  return { waitMs, timeoutMs: waitMs + commitMarginMs };
}
