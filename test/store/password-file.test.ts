// The password file of an etcd that requires a login.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandHost } from '@skein/harness';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { etcdAccess } from '@skein/store-etcd';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

describeWherePossible(lacksEtcd, 'the password file of an external etcd', () => {
  let etcd: EtcdCluster;
  let commands: CommandHost;
  let folder = '';
  let file = '';
  let address = '';

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-password-'));
    file = join(folder, 'password');
    etcd = await EtcdCluster.start(1);
    address = `etcd://${etcd.addresses[0]}`;
    const calls = {
      'user/add': { name: 'root', password: 'grün 1' },
      'role/add': { name: 'root' },
      'user/grant': { user: 'root', role: 'root' },
      enable: {},
    };
    for (const [path, body] of Object.entries(calls)) {
      const request = { method: 'POST', body: JSON.stringify(body) };
      expect((await fetch(`http://${etcd.addresses[0]}/v3/auth/${path}`, request)).ok).toBe(true);
    }
    commands = new CommandHost(join(home, 'dist/cli.js'), folder, {
      PATH: process.env['PATH'],
      SKEIN_HOME: folder,
      SKEIN_STORE_USER: 'root',
      SKEIN_STORE_PASSWORD_FILE: 'password',
    });
  });

  afterAll(async () => {
    commands?.stop();
    await etcd?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('may have a byte-order mark and Windows line ends', async () => {
    writeFileSync(file, '\ufeffgrün 1\r\n');
    const store = etcd.store(etcdAccess(address, { storeUser: 'root', storePasswordFile: file }));
    expect(await store.range({ key: 'none' })).toMatchObject({ count: 0 });
  });

  it.each([
    ['wrong\n', 'etcd refused the user or password'],
    ['\n', "SKEIN_STORE_PASSWORD_FILE: File '[^']+/password' is empty"],
  ])('with %j stops `up` before it starts anything: %s', async (content, cause) => {
    writeFileSync(file, content);
    const { code, stderr } = await commands.run(['up', '--store', address]);
    expect(code).not.toBe(0);
    expect(stderr).toMatch(new RegExp(`^error: .*${cause}`));
  });
});
