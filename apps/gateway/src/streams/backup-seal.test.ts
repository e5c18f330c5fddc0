// The secrets that a gateway adds to each backup.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import {
  createCluster,
  createRecoveryKey,
  defaultPorts,
  openKeys,
  restoredHost,
} from '@skein/install';
import { backupFile } from '@skein/store-client';
import { sealFor } from './backup-seal';
import { EnrolmentFile } from '../access/enrolment-file';

const folder = mkdtempSync(join(tmpdir(), 'skein-seal-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Of no bytes. */
const sha256 = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

it('bring the cluster back with the recovery key, whoever has asked for the backup', async () => {
  const { secrets, access } = await createCluster(Date.now());
  const managers = [{ id: 'h1', address: '192.0.2.1' }];
  const cluster = {
    clusterId: 'c1',
    ports: defaultPorts,
    isWide: true,
    firstPool: '10.84.0.0/14:24',
  };
  const [secretsFile, enrolmentFile] = [join(folder, 'secrets'), join(folder, 'enrolment')];
  writeFileSync(secretsFile, JSON.stringify(secrets));
  writeFileSync(enrolmentFile, JSON.stringify({ ...cluster, managers, ...access }));
  const enrolment = new EnrolmentFile({ enrolmentFile } as never);
  const sealWith = (kvs: object[]) =>
    sealFor('h1', secretsFile, enrolment, (async () => ({ kvs })) as never);
  expect(await sealWith([])).toBeUndefined();

  const key = createRecoveryKey();
  const chunk = { header: {}, offset: 0, data: '', done: true, size: 0, sha256 } as never;
  let ending = '';
  for await (const bytes of backupFile(
    chunk,
    async () => chunk,
    await sealWith([{ value: key.publicKey }]),
  ))
    ending = Buffer.from(bytes.subarray(4)).toString();
  const opened = openKeys(JSON.parse(ending).sealedKeys, key.text, sha256);
  const place = { hostId: 'h9', address: '192.0.2.9', ports: opened.host.ports };
  const { setup } = await restoredHost(opened, { managers: [] }, place, Date.now());
  expect(setup).toMatchObject({
    host: { ...cluster, role: 'manager' },
    access,
    manager: { secrets },
  });
});
