// `skein install` meets the logins and the package managers of real machines. Then the only manager
// is destroyed, and the cluster comes back from the worker's copy of the backup.
// Runs alone: three hosts boot.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, soon } from '../booted-hosts';
import { Laptop } from './laptop';

const keysFile = '/root/.ssh/authorized_keys';

describeWherePossible(lacking ?? lackingProgram('ssh', 'openssh-client'), 'skein install', () => {
  const world = new BootedHosts('reader');
  let laptop: Laptop;
  let recoveryKey = '';
  const install = (args: string, answers?: Record<string, string>) =>
    laptop.skein(`install --package ${world.package} ${args}`, answers && { answers });

  beforeAll(async () => {
    await world.add('h1', 'h2');
    for (const host of ['h1', 'h2'] as const) await world.on(host, 'dpkg --purge skein');
    laptop = new Laptop(world.hosts);
    await laptop.meet('h1', 'h2');
  }, prepareMs);

  it('says which user a cloud wants in place of root', async () => {
    const forced = 'command="echo Please login as the user admin; exit 142"';
    await world.on('h1', `sed -i.kept '1s/^/${forced} /' ${keysFile}`);
    const { said } = await install('h1 --dry-run');
    await world.on('h1', `mv ${keysFile}.kept ${keysFile}`);
    expect(said).toContain('No connection to h1: Please login as the user admin');
  });

  it('asks for the password whatever sudo says without one', async () => {
    const sudo = `#!/bin/sh\n[ "$2" != -n ] || { echo other words >&2; exit 1; }\nexec /usr/bin/sudo "$@"`;
    await world.on('h1', `install /dev/stdin /usr/local/bin/sudo <<'END'\n${sudo}\nEND`);
    expect(await install('admin@h1 --dry-run')).toMatchObject({ code: 0 });
  });

  it('refuses a cut package before the plan', async () => {
    await laptop.shell('head -c 5000000 "$1" >cut.deb', world.package);
    const { said } = await laptop.skein('install h1 --package cut.deb');
    expect(said).toContain('is incomplete or damaged');
    expect(said).not.toContain('The plan');
  });

  it("shows a login's banner, finishes the work of dpkg, and passes a dead source", async () => {
    await world.on(
      'h2',
      `echo Visit the link >/etc/banner; echo Banner /etc/banner >/etc/ssh/sshd_config.d/banner.conf
       systemctl reload ssh; touch /var/lib/dpkg/updates/0000
       echo 'deb http://127.0.0.1:9/dead stable main' >/etc/apt/sources.list`,
    );
    await laptop.shell("sed -i '/^LogLevel/d' config");
    const { code, said } = await install('h1 h2');
    expect(said).toContain('Visit the link');
    expect(said).toContain('Let dpkg finish its interrupted work on h2');
    expect(code).toBe(0);
    [recoveryKey] = /skein-recovery-\S+/.exec(said)!;
  });

  it('repairs a held package that doctor names as unfinished, and holds it again', async () => {
    await world.on('h2', `dpkg --unpack /root/skein.deb; apt-mark hold skein`);
    expect((await world.hosts.try('h2', 'skein doctor')).stdout).toContain('dpkg --configure -a');
    expect(await install('h1 h2')).toMatchObject({ code: 0 });
    expect(await world.on('h2', "dpkg-query -W -f '${Status}' skein")).toBe('hold ok installed');
  });

  it(
    'restores the cluster on a new server from the recovery key alone',
    async () => {
      await world.on('h1', 'skein network create shop');
      await world.on('h2', 'systemctl start skein-upkeep');
      expect(await world.on('h2', 'cat /var/lib/skein-backups/*')).not.toContain('shop');
      await world.hosts.destroy('h1');
      await world.add('h3');
      await laptop.trust('h3');
      const hosts = 'root@192.0.2.3 h2';
      expect((await install(hosts)).said).toContain('If all are lost, add --restore');

      const wrong = await install(`${hosts} --restore`, { 'y/N': 'y', 'Recovery key': 'wrong' });
      expect(wrong.said).toContain('The recovery key is incomplete or changed');
      const restored = await install(`${hosts} --restore`, {
        'y/N': 'y',
        'Recovery key': recoveryKey,
      });
      expect(restored).toMatchObject({ code: 0 });
      expect((await laptop.skein('network list')).said).toMatch(/^shop /m);
      await soon(async () =>
        expect(await world.on('h3', 'skein host list')).not.toMatch(/^h1 |down/m),
      );
    },
    prepareMs,
  );

  it(
    'says how to go on if no worker or no backup is left',
    async () => {
      await world.on('h2', 'mv /var/lib/skein-backups/copy-* /root/copy');
      await world.hosts.destroy('h3');
      await world.add('h1');
      await laptop.trust('h1');
      await laptop.shell('rm known');
      await world.hosts.outside('ip neighbor flush all');
      const withoutBackup = (await install('h1 h2 --restore')).said;
      const withoutWorker = (await install('h1 --restore')).said;

      await world.hosts.outside('cp "$world/h2/root/root/copy" "$world/h1/root/root"');
      await world.on('h2', advised('install/plan: skein leave --force', withoutBackup));
      const restore = advised('install/starting-point: skein init --restore', withoutWorker, {
        FILE: '/root/copy',
      });
      await world.on('h1', `echo ${recoveryKey} | ${restore} --recovery-key-file -`);
      expect(await world.on('h1', 'skein network list')).toMatch(/^shop /m);
    },
    prepareMs,
  );
});
