// An agent of 0.7.0 refuses a snapshot without these marks if it has rules or egress routes. No
// registry before 0.7.0 sends `knowsEgress`, so the mark also tells the protocol of a push.

import * as z from 'zod';

export const snapshotMarks = { knowsPolicies: true, knowsEgress: true } as const;

export const snapshotMarksShape = {
  knowsPolicies: z.literal(true).optional(),
  knowsEgress: z.literal(true).optional(),
};

interface Push {
  readonly kind: string;
  readonly base?: number | undefined;
  readonly knowsEgress?: true | undefined;
}

/** Whether the push is a snapshot, or a part of one, from a registry before 0.7.0. */
export function lacksSnapshotMarks({ base, knowsEgress }: Push): boolean {
  return base === undefined && knowsEgress !== true;
}
