// skein upkeep: gives the upkeep of libs/install what it needs from this manager's gateway.

import { Output } from '@skein/cli-output';
import { runUpkeep } from '@skein/install';
import { stderr } from '@skein/machine';
import { backup } from '../backup/backup';
import { type Api, managerApi } from '../client/api';
import { untilAnswered } from '../client/until-answered';
import { fetchCopy } from './fetch-secrets';
import { managerNeeds } from './manager-needs';

/** The token and the certificate may change during the upkeep. */
const gateway = (): Api => managerApi(1);

export async function upkeep(): Promise<void> {
  const faults = await runUpkeep({
    ...managerNeeds,
    hasEndedHistory,
    readBackupSchedule: () => untilAnswered(() => gateway().get('/v1/cluster/backup-schedule')),
    writeBackup: (path) =>
      untilAnswered(() => backup({ api: gateway(), out: new Output(false) }, path, {})),
    fetchCopy,
    note: (text) => stderr.line(text),
  });
  for (const { message } of faults) stderr.line(message);
  if (faults.length > 0) process.exitCode = 1;
}

async function hasEndedHistory(replica: string): Promise<boolean> {
  const own = await untilAnswered(() =>
    gateway().get('/v1/cluster/replicas/{replica}', { replica }),
  );
  const cluster = await untilAnswered(() => gateway().get('/v1/cluster'));
  return own.lastIndex > 0 && (own.epoch ?? 0) < (cluster.epoch ?? 0) && cluster.leaderId !== null;
}
