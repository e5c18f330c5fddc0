// Finds the backup from which `skein install` restores a cluster, and brings it to the new manager.

// eslint-disable-next-line skein/one-reader -- a backup is no text
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { tryOr } from '@skein/basics';
import { backupLabelSchema, maxBackupLineBytes, type BackupLabel } from '@skein/contracts';
import { backupFolder } from '@skein/install';
import { invalidField } from '../framework/invalid-field';
import { script, type Ssh } from '../ssh/ssh';
import type { Machine } from './survey';

export interface FoundBackup {
  /** Undefined: the machine on which this command runs. */
  readonly machine: Machine | undefined;
  readonly path: string;
  readonly takenAt: number;
}

/** No schedule deletes a file of this name. */
export const broughtBackupPath = `${backupFolder}/restored.skein-backup`;

const labelIn = (firstLine: string): BackupLabel | undefined =>
  backupLabelSchema.safeParse(tryOr(() => JSON.parse(firstLine), undefined)).data;

/** Prints two lines for each backup: its path, and its first line. */
const listing = script`for file in ${backupFolder}/*.skein-backup; do [ ! -f "$file" ] ||
  { echo "$file"; echo "$(head -c ${String(maxBackupLineBytes)} "$file" | head -n 1 | tr -d '\0')"; }; done`;

export async function newestBackup(
  connections: ReadonlyMap<Machine, Ssh>,
  clusterId: string,
): Promise<FoundBackup | undefined> {
  const found: FoundBackup[] = [];
  for (const [machine, ssh] of connections) {
    const lines = (await ssh.run(script`beside_skein sh -c ${listing}`)).split('\n');
    for (let at = 0; at < lines.length; at += 2) {
      const label = labelIn(lines[at + 1] ?? '');
      if (label?.clusterName !== clusterId) continue;
      found.push({ machine, path: lines[at]!, takenAt: label.takenAt });
    }
  }
  return found.toSorted((one, other) => other.takenAt - one.takenAt)[0];
}

export async function givenBackup(path: string, clusterId: string): Promise<FoundBackup> {
  const [firstLine = ''] = (await text(createReadStream(path, { end: maxBackupLineBytes }))).split(
    '\n',
  );
  const label = labelIn(firstLine);
  if (label === undefined) throw invalidField('backup', `'${path}' is not a backup of Skein`);
  const { clusterName = clusterId, takenAt } = label;
  if (clusterName === clusterId) return { machine: undefined, path, takenAt };
  throw invalidField('backup', `'${path}' is of the cluster ${clusterName}, not of ${clusterId}`);
}

/** `from` is undefined for a file of this machine. The restore finds a copy that was cut. */
export async function bringBackup(path: string, from: Ssh | undefined, to: Ssh): Promise<void> {
  const save = script`umask 077; mkdir -p ${backupFolder}; cat >${broughtBackupPath}.partial
    mv ${broughtBackupPath}.partial ${broughtBackupPath}`;
  if (from === undefined) return void (await to.run(save, createReadStream(path)));
  const reading = from.start(script`beside_skein cat ${path}`);
  reading.input.end();
  const saved = to.run(save, Readable.from(reading.output));
  const [code, errors] = await Promise.all([reading.exitCode, text(reading.errors), saved]);
  if (code !== 0) throw from.failure(code, errors);
}
