// Routes for the schedule on which each manager writes backups. `skein upkeep` follows it.

import { Inject } from '@nestjs/common';
import { backupScheduleSchema, defaultBackupSchedule, keys } from '@skein/contracts';
import { STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Body } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { readRecord, updateRecord } from '../stored-records';

const key = keys.backupSchedule;
const change = backupScheduleSchema.partial().strict();
const answer = {
  returns: 'The schedule.',
  reply: backupScheduleSchema,
  example: defaultBackupSchedule,
} as const;

@ApiController('cluster')
export class BackupScheduleController {
  constructor(@Inject(STORE) private readonly store: Store) {}

  @Route('GET', '/v1/cluster/backup-schedule', {
    summary: 'Returns how often managers write a backup, and how many they keep.',
    role: 'viewer',
    ...answer,
  })
  async getBackupSchedule() {
    return (await readRecord(this.store, key, backupScheduleSchema)) ?? defaultBackupSchedule;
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
  setBackupSchedule({ body }: Body<typeof change>) {
    return updateRecord(this.store, key, backupScheduleSchema, (before = defaultBackupSchedule) =>
      backupScheduleSchema.parse({ ...before, ...body }),
    );
  }
}
