// Adds the cluster's secrets to a backup, encrypted to its recovery key.

import { keys, replicaRangeContract } from '@skein/contracts';
import { sealKeys, type BackupKeys, type ManagerSecrets } from '@skein/install';
import { readJson } from '@skein/machine';
import type { Seal } from '@skein/store-client';
import type { EnrolmentFile } from '../access/enrolment-file';
import type { RouteContext } from '../routes/route';

/** Undefined in a cluster that was set up by hand, or that has no recovery key. `replica` writes the backup, and needs no leader. */
export async function sealFor(
  replica: string,
  secretsFile: string | undefined,
  enrolment: EnrolmentFile,
  ask: RouteContext['ask'],
): Promise<Seal | undefined> {
  if (secretsFile === undefined || !enrolment.exists) return undefined;
  const request = { key: keys.recoveryKey, consistency: 'stale' } as const;
  const [stored] = (await ask(replicaRangeContract, request, { instance: replica })).kvs;
  if (stored === undefined) return undefined;
  const { ca, joinCredentials, gossipKeys, generation: _, ...cluster } = enrolment.read();
  const { address = '' } = cluster.managers.find(({ id }) => id === replica) ?? {};
  const all: BackupKeys = {
    host: { format: 1, role: 'manager', hostId: replica, address, ...cluster },
    access: { ca, joinCredentials, gossipKeys },
    secrets: readJson(secretsFile, 'SKEIN_MANAGER_SECRETS_FILE') as ManagerSecrets,
  };
  return (checksum) => sealKeys(all, stored.value, checksum);
}
