// Administration of the store: history, compaction, quota, alarms and single leases. The leader answers these
// requests, like other requests to the store.

import * as z from 'zod';
import { alarmSchema } from './consensus';
import { storeContract } from './contract';
import { revisionSchema } from './names';
import { leaseIdSchema, leaseRecordSchema, revisionEventsSchema, spanShape } from './store';

export const maxHistoryRevisions = 1_000;

export const historyContract = storeContract('history', {
  description:
    'Lists the revisions of a key or a range of keys that have not been compacted, oldest first.',
  request: z.strictObject({
    ...spanShape,
    /** The first revision to return. Absent: the oldest that is kept. Refused if it is compacted. */
    fromRevision: revisionSchema.optional(),
    /** Maximum number of revisions to return. Default and maximum: `maxHistoryRevisions`. */
    limit: z.int().min(1).max(maxHistoryRevisions).optional(),
    previous: z.boolean().optional(),
    /**
     * Start at this event of `fromRevision`. With this field, a revision that is too large for one answer is split;
     * without it, it is refused.
     */
    fromEvent: z.int().min(0).optional(),
  }),
  reply: z.object({
    revision: revisionSchema,
    /** Changes up to this revision are compacted. */
    compactRevision: revisionSchema,
    revisions: z.array(revisionEventsSchema),
    /** Continue here. Absent: there are no more revisions. */
    nextRevision: revisionSchema.optional(),
    /** The last revision continues with this event of `nextRevision`. */
    nextEvent: z.int().optional(),
  }),
  idempotent: true,
});

export const compactContract = storeContract('compact', {
  description: 'Discards the history up to a revision. Current values are kept.',
  request: z.strictObject({ revision: revisionSchema.min(1) }),
  reply: z.object({ revision: revisionSchema, compactRevision: revisionSchema }),
  idempotent: true,
});

export const alarmsContract = storeContract('alarms', {
  description: 'Lists active alarms and the size of the store.',
  request: z.strictObject({}),
  reply: z.object({
    revision: revisionSchema,
    alarms: z.array(alarmSchema),
    /** Logical size, and its limit. 0: no limit. Absent if an external etcd shows them only to root. */
    bytes: z.int().optional(),
    quotaBytes: z.int().optional(),
  }),
  idempotent: true,
});

export const clearAlarmContract = storeContract('clear-alarm', {
  description: 'Clears an alarm. It is raised again if its cause persists.',
  request: alarmSchema.omit({ at: true }).strict(),
  /** `changed`: the alarm was raised before. */
  reply: z.object({ revision: revisionSchema, changed: z.boolean() }),
  idempotent: true,
});

export const storeSettingsSchema = z.object({
  /** Maximum size of the store, in bytes. 0: no limit. */
  quotaBytes: z.int().min(0),
  /**
   * History that the leader keeps when it compacts: number of revisions, and age. 0: the leader's default, or no
   * limit.
   */
  historyRevisions: z.int().min(0),
  historyMs: z.int().min(0),
});

export const settingsContract = storeContract('settings', {
  description: 'Returns the settings of the store, which are the same on all replicas.',
  request: z.strictObject({}),
  reply: storeSettingsSchema.extend({ revision: revisionSchema }),
  idempotent: true,
});

export const setSettingsContract = storeContract('set-settings', {
  description: 'Changes the given settings and leaves the others unchanged.',
  request: storeSettingsSchema.partial().strict(),
  reply: storeSettingsSchema.extend({ revision: revisionSchema }),
  idempotent: true,
});

export const leaseTimeToLiveContract = storeContract('lease-time-to-live', {
  description: 'Returns the remaining time of a lease and, with `keys`, the keys attached to it.',
  request: z.strictObject({ lease: leaseIdSchema, keys: z.boolean().optional() }),
  reply: leaseRecordSchema.extend({ attached: z.array(z.string()).optional() }),
  idempotent: true,
});

export const watchProgressContract = storeContract('watch-progress', {
  description:
    'Sends a progress message to a watch. It confirms that all events up to its revision have been delivered.',
  request: z.strictObject({ watch: z.string().min(1).max(64) }),
  reply: z.object({ revision: revisionSchema }),
  idempotent: true,
});
