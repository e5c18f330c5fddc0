import { beforeAll, expect, it } from '@jest/globals';
import { maxBackupLineBytes, type SealedKeys } from '@skein/contracts';
import { createCluster } from './cluster-keys';
import type { HostDescription } from './host-description';
import { createRecoveryKey, openKeys, sealKeys, type BackupKeys } from './recovery-key';

const key = createRecoveryKey();
const checksum = 'a'.repeat(64);
let keys: BackupKeys;
let sealed: SealedKeys;

beforeAll(async () => {
  const { secrets, access } = await createCluster(Date.now());
  const later = { ofLaterRelease: [1] };
  keys = { host: {} as HostDescription, secrets: { ...secrets, ...later }, access };
  sealed = sealKeys(keys, key.publicKey, checksum);
});

it.each([
  ['as it is', key.text],
  ['in capitals and quotes', `"${key.text.toUpperCase()}"\r\n`],
  ['wrapped, in a note', `Skein:\n${key.text.replace(/.{40}/g, '$&\n  ')}\nfrom December`],
])('the recovery key opens all fields of the keys, %s', (_, given) => {
  expect(openKeys(sealed, given, checksum)).toEqual(keys);
});

it('sealed keys leave room in the last line of a backup, and differ each time', () => {
  expect(JSON.stringify(sealed).length).toBeLessThan(maxBackupLineBytes / 2);
  expect(sealKeys(keys, key.publicKey, checksum).data.slice(0, 20)).not.toBe(
    sealed.data.slice(0, 20),
  );
});

it.each([
  ['a key without its end', key.text.slice(0, -1), 'incomplete or changed'],
  [
    'a mistyped key',
    key.text.replace(/(?<=-\w{20})\w/, (it) => (it === '0' ? '1' : '0')),
    'incomplete or changed',
  ],
  ['the public half', key.publicKey, 'begins with skein-recovery-'],
  ['another key', createRecoveryKey().text, `the backup needs ${key.id}`],
])('%s is refused', (_, given, message) => {
  expect(() => openKeys(sealed, given, checksum)).toThrow(message);
});

it('keys that were changed, or put beside another state, are refused', () => {
  const otherSender = { ...sealed, sender: createRecoveryKey().publicKey };
  for (const changed of [otherSender, { ...sealed, data: sealed.data.slice(4) }])
    expect(() => openKeys(changed, key.text, checksum)).toThrow('have been changed');
  expect(() => openKeys(sealed, key.text, 'b'.repeat(64))).toThrow('have been changed');
});
