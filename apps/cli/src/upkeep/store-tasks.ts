// What `skein upkeep` does for a manager's copy of the store.

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Output } from '@skein/cli-output';
import {
  backupFolder,
  consensusUnitOf,
  keepBackups,
  newestBackupMs,
  stateDir,
  systemctl,
  writeHost,
  type HostSetup,
} from '@skein/install';
import { stderr } from '@skein/machine';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { backup } from '../backup/backup';
import { keyFileName } from '../backup/restore-directory';
import { untilAnswered } from '../client/until-answered';

/** Where systemd keeps the folder of a service with a dynamic user. */
export const consensusFolder = '/var/lib/private/skein-consensus';

/** After a restore or a recovery on another manager, this one has a history that has ended. It starts again as a new member. */
export async function rejoinStore(setup: HostSetup): Promise<void> {
  if (!(await isRunning(setup))) return;
  const api = new Api(managerGateway(), 1);
  const replica = setup.host.hostId;
  const own = await untilAnswered(() => api.get('/v1/cluster/replicas/{replica}', { replica }));
  const cluster = await untilAnswered(() => api.get('/v1/cluster'));
  const isLeft = own.lastIndex > 0 && (own.epoch ?? 0) < (cluster.epoch ?? 0);
  if (!isLeft || cluster.leaderId === null) return;
  const unit = consensusUnitOf(setup.host);
  await systemctl('stop', unit);
  try {
    // Without voters, it waits for the leader and never starts a cluster.
    const { voters: _, isVoter: __, ...host } = setup.host;
    writeHost({ ...setup, host });
    setLogAside();
  } finally {
    await systemctl('start', unit);
  }
  stderr.line(`joining the restored store; the former one is in ${consensusFolder}/replaced`);
}

export async function backUpOnSchedule(setup: HostSetup): Promise<void> {
  if (!(await isRunning(setup))) return;
  const session = { api: new Api(managerGateway(), 1), out: new Output(false) };
  const schedule = await untilAnswered(() => session.api.get('/v1/cluster/backup-schedule'));
  await keepBackups(backupFolder, schedule, { nowMs: Date.now(), joinedMs: joinedMs() }, (path) =>
    untilAnswered(() => backup(session, path, {})),
  );
}

/** The agent writes its key once, when it joins. */
const joinedMs = (): number =>
  Math.floor(statSync(join(stateDir, 'host.nk'), { throwIfNoEntry: false })?.mtimeMs ?? 0);

/** For `doctor`. A host without a backup counts from its join. */
export function lastBackupMs({ host }: HostSetup): number | undefined {
  if (host.role !== 'manager' || host.store !== undefined) return undefined;
  return newestBackupMs(backupFolder, Date.now()) || joinedMs();
}

/** False also on workers, with an external etcd, and if an operator has stopped consensus. */
async function isRunning({ host }: HostSetup): Promise<boolean> {
  if (host.role !== 'manager' || host.store !== undefined) return false;
  const state = await systemctl('show', '--property=ActiveState', '--value', consensusUnitOf(host));
  return state.startsWith('activ');
}

function setLogAside(): void {
  if (!existsSync(consensusFolder)) return;
  const aside = join(consensusFolder, 'replaced');
  rmSync(aside, { recursive: true, force: true });
  const names = readdirSync(consensusFolder).filter((name) => name !== keyFileName);
  mkdirSync(aside);
  for (const name of names) renameSync(join(consensusFolder, name), join(aside, name));
}
