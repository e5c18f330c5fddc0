// skein cluster recovery-key: shows or replaces the key that decrypts the cluster's keys in backups. The store has only its public half.

import { existsSync } from 'node:fs';
import { colors } from '@skein/cli-output';
import { keys, SkeinError } from '@skein/contracts';
import { createRecoveryKey, recoveryKeyIdOf, type RecoveryKey } from '@skein/install';
import { readText, replaceFile, stderr } from '@skein/machine';
import type { Api } from '../client/api';
import { invalidField } from '../framework/invalid-field';
import { canAsk, demandConsent, type Session } from '../framework/session';
import type { BackupSource } from './backup-source';

const key = keys.recoveryKey;
const withoutRecoveryKey =
  'the cluster has no recovery key, so no backup can bring it back after the loss of all managers: skein cluster recovery-key --new';

/** Returns the public half of the recovery key, or undefined if the cluster has none. */
export async function storedRecoveryKey(api: Api): Promise<string | undefined> {
  return (await api.get('/v1/kv', { key })).kvs[0]?.value;
}

/** `file` gets the key as a further line before the cluster uses it. */
export async function replaceRecoveryKey(api: Api, file?: string): Promise<RecoveryKey> {
  const made = createRecoveryKey();
  if (file !== undefined) {
    const before = existsSync(file) ? readText(file, 'save-recovery-key') : '';
    replaceFile(file, `${before}${made.text}\n`, { mode: 0o600 });
  }
  await api.post('/v1/kv/txn', { success: [{ type: 'put', key, value: made.publicKey }] });
  return made;
}

/** Reads the file if one is given. */
export async function askRecoveryKey(file: string | undefined, id?: string): Promise<string> {
  if (file !== undefined) return readText(file, 'recovery-key-file');
  if (canAsk()) return stderr.ask(id === undefined ? 'Recovery key: ' : `Recovery key ${id}: `);
  const which = id === undefined ? '' : `; it must have key ${id}`;
  throw invalidField('recovery-key-file', `required without a terminal${which}`);
}

/** A copy needs the key twice, and standard input has it only once. */
export function backupSource(file: string, keyFile?: string): BackupSource {
  let key: Promise<string> | undefined;
  return { file, keyFor: (id) => (key ??= askRecoveryKey(keyFile, id)) };
}

export const recoveryKeyLines = (text: string): string[] => [
  'Keep this recovery key in a password manager. A restore needs it, and it is shown only now:',
  '',
  `  ${colors.bold(text)}`,
];

export async function recoveryKey({ api, out }: Session, options: { new?: true; yes?: boolean }) {
  await demandOwnBackups(api);
  const stored = await storedRecoveryKey(api);
  const id = stored && recoveryKeyIdOf(stored);
  if (options.new !== true) {
    return out.show({ id: id ?? null }, () =>
      id === undefined ? withoutRecoveryKey : `Backups need the key skein-recovery-${id}-…`,
    );
  }
  const question = `Replace recovery key ${id}? Earlier backups will still need it.`;
  if (id !== undefined && !(await demandConsent(question, options.yes))) return;
  const made = await replaceRecoveryKey(api);
  const next = 'It opens only new backups. To write one now, run: skein cluster backup';
  out.show({ id: made.id, recoveryKey: made.text }, () => [...recoveryKeyLines(made.text), next]);
}

export async function demandOwnBackups(api: Api): Promise<void> {
  const { managers } = await api.get('/v1/managers');
  if (managers.length > 0 && (await api.get('/v1/cluster')).store !== 'etcd') return;
  const message = "Only managers of 'skein init' with a store of their own write backups";
  const hint = "Run 'skein cluster backup' from a timer, or back up the external etcd.";
  throw new SkeinError('invalid_configuration', message, { hint });
}
