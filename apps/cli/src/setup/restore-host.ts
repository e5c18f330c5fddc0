// skein init --restore: makes a bare machine the only voter of the cluster in a backup, with the keys that the backup carries.

import { mkdirSync } from 'node:fs';
import { time } from '@skein/cli-output';
import { keys, managersRecordSchema, SkeinError } from '@skein/contracts';
import type { BackupHeader, HostRecord, ManagerList } from '@skein/contracts';
import {
  consensusFolder,
  openKeys,
  restoredHost,
  setUpHost,
  type BackupKeys,
  type HostDescription,
  type RestoredPlace,
} from '@skein/install';
import type { BackupSource } from '../backup/backup-source';
import { writeTarget } from '../backup/restore-target';
import { invalidField } from '../framework/invalid-field';
import { loadBackup, markRestored, type LoadedBackup } from '../backup/restore-directory';
import { planProtections } from '../backup/restore-protections';
import {
  recordsOfBackup,
  valueAt,
  valuesBelow,
  type Records,
  type Write,
} from '../backup/restore-records';
import { managerAt } from '../machine/gateway-contact';
import { hostNeeds } from './host-needs';
import { checkFailed } from '../machine/machine-checks';
import { unknownEpochs } from '../cluster/restore-cluster';
import type { Steps } from '../output/steps';

export interface RestoreHostOptions {
  readonly recoveryKeyFile?: string | undefined;
  readonly bump?: number | undefined;
}

export interface OpenedBackup {
  readonly loaded: LoadedBackup;
  readonly keys: BackupKeys;
  readonly records: Records;
  readonly list: Omit<ManagerList, 'revision'>;
  /** The writes that revoke join tokens and record which protections the restore can't keep. */
  readonly writes: readonly Write[];
}

/**
 * A running agent refuses revisions below one that it has seen, and a bare machine does not know that one. `least` is more than 16 runs of
 * `cluster restore` add. The rest grows with the age of the backup, so that a second restore of the same file is above the first.
 */
const bumps = { least: 17_000_000, eachSecond: 10, most: 500_000_000 };

function defaultBump({ takenAt }: BackupHeader): number {
  const ageSeconds = Math.max(0, Math.round((Date.now() - takenAt) / 1_000));
  return Math.min(bumps.least + ageSeconds * bumps.eachSecond, bumps.most);
}

/** It shows no spinner, since it may ask for the recovery key. */
export async function readBackup(steps: Steps, source: BackupSource, options: RestoreHostOptions) {
  const loaded = await loadBackup(source, options.bump ?? defaultBump, () => undefined);
  const { takenAt, revision } = loaded.header;
  steps.done(`Verified the backup of ${time(takenAt)}, revision ${revision}`);
  return loaded;
}

/** Throws unless this host was restored from the same file. In that case a repeated command continues with the host. */
export function demandRestoredFrom(host: HostDescription, { trailer }: LoadedBackup): void {
  if (host.restoredFrom === trailer.sha256) return;
  const message = `This machine is already a manager of the cluster ${host.clusterId}`;
  const hint = 'To replace the data of that cluster, run: skein cluster restore FILE';
  throw new SkeinError('already_set_up', message, { hint });
}

export async function openBackup(
  steps: Steps,
  loaded: LoadedBackup,
  { keyFor }: BackupSource,
): Promise<OpenedBackup> {
  const { sealedKeys, sha256 } = loaded.trailer;
  if (sealedKeys === undefined) {
    const hint =
      "Backups have them only if the cluster had a recovery key. Restore this one with 'skein cluster restore FILE' on a manager.";
    const message = 'This backup does not contain the keys of its cluster';
    throw new SkeinError('invalid_request', message, { field: 'restore', hint });
  }
  const records = recordsOfBackup(loaded.store);
  const { writes, reopened } = planProtections(loaded.header, records, undefined, {
    hasOldSecrets: true,
  });
  for (const text of reopened) steps.warn(text);
  const given = await keyFor(sealedKeys.recoveryKeyId);
  const opened = openKeys(sealedKeys, given, sha256);
  steps.done(`Decrypted the keys of cluster ${opened.host.clusterId}`);
  const list = managersRecordSchema.parse(valueAt(records, keys.managers) ?? { managers: [] });
  return { loaded, keys: opened, records, list, writes };
}

/** Throws if the restored cluster would disturb a running one, or refuse this host. */
export async function demandLost(
  { records, keys: { host, access }, list: { managers } }: OpenedBackup,
  { hostId, address }: Pick<HostDescription, 'hostId' | 'address'>,
): Promise<void> {
  const answers = await Promise.all(
    managers.map((each) => managerAt(each, host.ports.gateway, access.ca)),
  );
  const at = answers.findIndex((answer) => answer !== undefined);
  const running = managers[at];
  if (running !== undefined) {
    const { id, address } = running;
    throw checkFailed(
      answers[at] === 'verified'
        ? `Manager ${id} of this cluster still runs at ${address}`
        : `A manager ${id} runs at ${address} with another certificate, as it does after the secrets were replaced`,
      `Run 'skein cluster recover ${id}' or 'skein cluster restore FILE' there, or turn it off.`,
    );
  }
  const isManager = (id: string): boolean => managers.some((each) => each.id === id);
  if (!isManager(hostId) && records.has(keys.host(hostId)))
    throw invalidField('host-id', `${hostId} is a worker in the backup; choose another id`);
  for (const { id, vtep } of valuesBelow<HostRecord>(records, keys.hosts)) {
    if (id === hostId || vtep !== address) continue;
    const remedy = isManager(id) ? `add --host-id ${id}` : 'choose another address';
    throw invalidField('address', `host ${id} has ${address} in the backup; ${remedy}`);
  }
}

export async function restoreHost(
  steps: Steps,
  { loaded, keys: opened, list, writes: ofProtections }: OpenedBackup,
  place: RestoredPlace,
): Promise<void> {
  const { header, trailer, store } = loaded;
  const own = { ...place, restoredFrom: trailer.sha256 };
  const { setup, writes } = await restoredHost(opened, list, own, Date.now());
  if (!markRestored(store, [...ofProtections, ...writes])) {
    const message = 'The store of this backup is full, so it cannot take a new manager';
    throw new SkeinError('no_space', message, { hint: 'Use an earlier backup.' });
  }
  const { hostId: replicaId } = place;
  const places = [{ replicaId, directory: consensusFolder }];
  const restoreStore = async (): Promise<void> => {
    mkdirSync(consensusFolder, { recursive: true, mode: 0o700 });
    const target = { clusterId: header.clusterId, members: [replicaId], places };
    writeTarget(target, loaded, header.epoch + 1 + unknownEpochs);
    steps.done('Restored the store');
  };
  await setUpHost(setup, { restoreStore }, hostNeeds(steps));
}
