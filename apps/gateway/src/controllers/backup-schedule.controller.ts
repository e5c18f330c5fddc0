// Routes for the schedule on which each manager writes backups. `skein upkeep` follows it.

import { unchanged } from '@skein/basics';
import { Controller, Inject } from '@nestjs/common';
import { backupScheduleSchema, defaultBackupSchedule, keys } from '@skein/contracts';
import { STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Body } from '../routes/route';
import { Route, Tag } from '../routes/route.decorator';

const change = backupScheduleSchema.partial().strict();
const answer = {
  returns: 'The schedule.',
  reply: backupScheduleSchema,
  example: defaultBackupSchedule,
} as const;

@Controller()
@Tag('cluster')
export class BackupScheduleController {
  constructor(@Inject(STORE) private readonly store: Store) {}

  @Route('GET', '/v1/cluster/backup-schedule', {
    summary: 'Returns how often managers write a backup, and how many they keep.',
    role: 'viewer',
    ...answer,
  })
  async getBackupSchedule() {
    return (await this.#read()).schedule;
  }

  @Route('PATCH', '/v1/cluster/backup-schedule', {
    summary: 'Changes the schedule. It has no effect on managers that were set up by hand.',
    role: 'admin',
    body: change,
    needsBody: true,
    bodyExample: { keep: 14 },
    isUnkeyed: true,
    ...answer,
  })
  async setBackupSchedule({ body }: Body<typeof change>) {
    const key = keys.backupSchedule;
    for (;;) {
      const { schedule: before, revision } = await this.#read();
      const schedule = backupScheduleSchema.parse({ ...before, ...body });
      const { succeeded } = await this.store.txn({
        compare: [unchanged(key, revision)],
        success: [{ type: 'put', key, value: JSON.stringify(schedule) }],
      });
      if (succeeded) return schedule;
    }
  }

  async #read() {
    const kv = await this.store.get(keys.backupSchedule);
    const schedule = kv ? backupScheduleSchema.parse(JSON.parse(kv.value)) : defaultBackupSchedule;
    return { schedule, revision: kv?.modRevision ?? 0 };
  }
}
