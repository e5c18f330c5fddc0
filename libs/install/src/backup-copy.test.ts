import { expect, it } from '@jest/globals';
import { backupLabelSchema } from '@skein/contracts';
import { copyMark, openCopy, sealCopy } from './backup-copy';
import { createRecoveryKey } from './recovery-key';

const key = createRecoveryKey();
const label = { clusterName: 'c1', takenAt: 7 };

async function* backup(): AsyncGenerator<Uint8Array> {
  yield* ['the network ', 'payroll'].map((text) => Buffer.from(text));
}

it('shows only its label, and opens only with the recovery key', async () => {
  const copy = await sealCopy(backup(), label, key.publicKey);
  expect(copy.startsWith(copyMark)).toBe(true);
  expect(backupLabelSchema.parse(JSON.parse(copy.split('\n')[0]!))).toEqual(label);
  expect((await openCopy(copy, async () => key.text)).toString()).toBe('the network payroll');
  const other = async (): Promise<string> => createRecoveryKey().text;
  await expect(openCopy(copy, other)).rejects.toThrow(`the backup needs ${key.id}`);
});

it.each([
  ['cut', (copy: string) => copy.slice(0, -20)],
  ['given a later time', (copy: string) => copy.replace('"takenAt":7', '"takenAt":8')],
])('is refused if it was %s', async (_, change) => {
  const copy = change(await sealCopy(backup(), label, key.publicKey));
  await expect(openCopy(copy, async () => key.text)).rejects.toMatchObject({
    code: 'backup_damaged',
  });
});
