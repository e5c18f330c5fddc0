// skein init --restore: makes a bare machine the only voter of the cluster in a backup, with the keys that the backup carries.

import { mkdirSync } from 'node:fs';
import { time } from '@skein/cli-output';
import { hostRecordSchema, keys, managersRecordSchema, SkeinError } from '@skein/contracts';
import type { BackupHeader, ManagerEntry } from '@skein/contracts';
import {
  openKeys,
  restoredHost,
  setUpHost,
  type BackupKeys,
  type HostDescription,
  type RestoredPlace,
} from '@skein/install';
import { readText, stderr } from '@skein/machine';
import { writeTarget } from '../commands/restore-target';
import { invalidField } from '../invalid-field';
import { loadBackup, markRestored, type LoadedBackup } from '../local/restore-directory';
import { consensusFolder } from '../upkeep/store-tasks';
import { isManagerAt } from './gateway-contact';
import { hostNeeds } from './host-needs';
import { checkFailed } from './machine-checks';
import { unknownEpochs } from './restore-cluster';
import type { Steps } from './steps';

export interface RestoreHostOptions {
  readonly recoveryKeyFile?: string | undefined;
  readonly bump?: number | undefined;
}

export interface OpenedBackup {
  readonly loaded: LoadedBackup;
  readonly keys: BackupKeys;
  readonly managers: readonly ManagerEntry[];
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

export function readBackup(steps: Steps, file: string, options: RestoreHostOptions) {
  return steps.run(
    'reading the backup',
    loadBackup(file, options.bump ?? defaultBump, () => undefined),
    ({ header }) => `Verified the backup of ${time(header.takenAt)}, revision ${header.revision}`,
  );
}

/** A repeated command goes on with the host that it has made. */
export function demandRestoredFrom(host: HostDescription, { trailer }: LoadedBackup): void {
  if (host.restoredFrom === trailer.sha256) return;
  const message = `This machine is already a manager of the cluster ${host.clusterId}`;
  const hint = 'To replace the data of that cluster, run: skein cluster restore FILE';
  throw new SkeinError('already_set_up', message, { facts: { hint } });
}

export async function openBackup(
  steps: Steps,
  loaded: LoadedBackup,
  { recoveryKeyFile }: RestoreHostOptions,
): Promise<OpenedBackup> {
  const { sealedKeys, sha256 } = loaded.trailer;
  if (sealedKeys === undefined) {
    const hint =
      "Only backups that a manager has written since the cluster got a recovery key have them. Restore this one with 'skein cluster restore' on a manager.";
    const message = 'This backup does not contain the keys of its cluster';
    throw new SkeinError('invalid_request', message, { field: 'restore', facts: { hint } });
  }
  const given = await recoveryKeyText(recoveryKeyFile, sealedKeys.recoveryKeyId);
  const opened = openKeys(sealedKeys, given, sha256);
  steps.done(`Decrypted the keys of cluster ${opened.host.clusterId}`);
  const [list = { managers: [] }] = recordsIn(loaded, keys.managers);
  return { loaded, keys: opened, managers: managersRecordSchema.parse(list).managers };
}

async function recoveryKeyText(file: string | undefined, id: string): Promise<string> {
  if (file !== undefined) return readText(file, 'recovery-key-file');
  if (process.stdin.isTTY && stderr.isTerminal) return stderr.ask(`Recovery key ${id}: `);
  throw invalidField('recovery-key-file', `required without a terminal; it must have key ${id}`);
}

function recordsIn({ store }: LoadedBackup, key: string, prefix = false): unknown[] {
  const found = store.range({ key, prefix });
  return found.ok ? found.reply.kvs.map(({ value }): unknown => JSON.parse(value)) : [];
}

/** Throws if the restored cluster would disturb a running one, or refuse this host. */
export async function demandLost(
  { loaded, keys: { host, access }, managers }: OpenedBackup,
  { hostId, address }: Pick<HostDescription, 'hostId' | 'address'>,
): Promise<void> {
  const answers = managers.map((each) => isManagerAt(each, host.ports.gateway, access.ca));
  const running = managers[(await Promise.all(answers)).indexOf(true)];
  if (running !== undefined) {
    throw checkFailed(
      `Manager ${running.id} of this cluster still runs at ${running.address}`,
      "Run 'skein cluster recover' or 'skein cluster restore' there, or turn it off.",
    );
  }
  const isManager = (id: string): boolean => managers.some((each) => each.id === id);
  if (!isManager(hostId) && recordsIn(loaded, keys.host(hostId)).length > 0)
    throw invalidField('host-id', `${hostId} is a worker in the backup; choose another id`);
  for (const record of recordsIn(loaded, keys.hosts, true)) {
    const { id, vtep } = hostRecordSchema.parse(record);
    if (id === hostId || vtep !== address) continue;
    const remedy = isManager(id) ? `add --host-id ${id}` : 'choose another address';
    throw invalidField('address', `host ${id} has ${address} in the backup; ${remedy}`);
  }
}

export async function restoreHost(
  steps: Steps,
  { loaded, keys: opened, managers }: OpenedBackup,
  place: RestoredPlace,
): Promise<void> {
  const { header, trailer, store } = loaded;
  const own = { ...place, restoredFrom: trailer.sha256 };
  const { setup, writes } = await restoredHost(opened, managers, own, Date.now());
  if (!markRestored(store, writes)) {
    const message = 'The store of this backup is full, so it cannot take a new manager';
    throw new SkeinError('no_space', message, { facts: { hint: 'Use an earlier backup.' } });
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
