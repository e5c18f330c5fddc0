// Preconditions: a change is made only if the record still has one of the revisions that the caller has seen. The
// commit must compare the same revision, so that no other change can happen in between.

import * as z from 'zod';
import { revisionSchema } from './names';
import { SkeinError } from '@skein/errors';

/** Absent: any revision. Empty: none matches. */
export const ifRevisionsSchema = z.array(revisionSchema).max(16).optional();
export const ifRevisionsField = 'ifRevisions';

/** Throws `precondition_failed` unless the record has one of the revisions. */
export function demandRevision(revision: number, ifRevisions: readonly number[] | undefined): void {
  if (ifRevisions === undefined || ifRevisions.includes(revision)) return;
  throw new SkeinError(
    'precondition_failed',
    `The resource has changed: its revision is ${revision}`,
    {
      field: ifRevisionsField,
      facts: { revision },
    },
  );
}
