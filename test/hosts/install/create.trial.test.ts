// `skein install` creates and extends a cluster of unlike hosts. It is killed in each step, and
// meets what users get wrong.
// Runs alone: four hosts boot.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, soon } from '../booted-hosts';
import { sudoPassword } from '../logins';
import { Laptop } from './laptop';

const ids = ['h1', 'h2', 'h3', 'h4'] as const;
const install = 'install h1 admin@h2 h3';
const steps = [
  ...['sha256sum', 'skein init', 'token revoke', 'firewall open', 'token create', 'skein join'],
  ...['host promote', 'context export', 'cluster test', 'cluster recovery-key'],
];

describeWherePossible(lacking ?? lackingProgram('ssh', 'openssh-client'), 'skein install', () => {
  const world = new BootedHosts('reader');
  let laptop: Laptop;

  beforeAll(async () => {
    await world.add(...ids);
    for (const id of ['h1', 'h2', 'h3'] as const) await world.on(id, 'dpkg --purge skein');
    await world.on('h2', 'iptables -P INPUT DROP; iptables -A INPUT -p tcp --dport 22 -j ACCEPT');
    await world.on(
      'h2',
      'iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT; iptables -A INPUT -i lo -j ACCEPT',
    );
    // It stands for a distribution without apt.
    await world.on('h3', 'mv /usr/bin/apt-get /usr/bin/apt-get.away');
    await world.on('h4', 'skein init');
    await world.on('h3', 'usermod -s /usr/bin/tcsh root');
    laptop = new Laptop(world.hosts);
    await laptop.meet(...ids);
  }, prepareMs);

  async function expectRefusal(args: string, text: string, answers?: Record<string, string>) {
    const { code, said } = await laptop.skein(args, answers && { answers });
    expect(said).toContain(text);
    expect(code).not.toBe(0);
    await world.refused('h1', 'command -v skein');
  }

  it('names a host that cannot be reached', () =>
    expectRefusal('install h1 root@192.0.2.77', 'No connection to root@192.0.2.77'));

  it('names a wrong password', () =>
    expectRefusal(install, 'has refused the password', { 'Password for sudo': 'wrong' }));

  it('names a full disk', async () => {
    await world.on('h3', 'mount -t tmpfs -o size=20m tmpfs /var/tmp');
    await expectRefusal(install, 'h3 has only 20 MiB free');
    await world.on('h3', 'umount /var/tmp');
  });

  it('names a machine that is given twice', () =>
    expectRefusal('install h1 root@192.0.2.1:22', 'have the same name, h1'));

  it('changes nothing if the plan is refused', async () => {
    const { said } = await laptop.skein('install h1 h2 h3', { answers: { 'y/N': 'n' } });
    expect(said).toContain("Open Skein's ports in the firewall of h2");
    expect(said).toContain('Make managers of h2, h3');
    await world.refused('h1', 'command -v skein');
  });

  it(
    'goes on after a kill in each step, and shows the recovery key once',
    async () => {
      let shown = '';
      for (const killAt of steps) {
        const { code, said } = await laptop.skein(install, { killAt });
        expect(`${killAt} ${code}\n${said}`).toMatch(`${killAt} 137\n`);
        shown += said;
      }
      const last = await laptop.skein(install);
      expect(last).toMatchObject({ code: 0 });
      const again = await laptop.skein(install);
      expect(again).toMatchObject({ code: 0 });
      const { id } = JSON.parse(await world.on('h1', 'skein cluster recovery-key --json'));
      expect(last.said).toContain(`skein-recovery-${id}-`);
      expect(shown + again.said).not.toContain('skein-recovery-');
      expect((await laptop.skein('cluster status')).said).toContain('3 of 3 voters alive');
      expect(await world.on('h3', 'realpath /usr/local/bin/skein')).toBe('/opt/skein/skein');
      for (const host of ids)
        expect(await world.on(host, 'ls /var/tmp | grep ^skein || true')).toBe('');
    },
    prepareMs,
  );

  it('has put no secret into a command line', async () => {
    const commands = await laptop.read('commands');
    expect(commands).toContain('skein join -');
    expect(commands).not.toMatch(/skein1-|skein-recovery-\w/);
    expect(commands).not.toContain(sudoPassword.slice(-5));
  });

  it('leaves a host of another cluster alone, and adds it once it has left', async () => {
    const { said } = await laptop.skein('install h1 h4');
    expect(said).toContain('h4 is a host of another cluster');
    await world.on('h4', `${advised('install/starting-point: skein leave', said)} --force --yes`);
    expect(await laptop.skein('install h1 h4')).toMatchObject({ code: 0 });
    expect((await laptop.skein('host list')).said).toMatch(/^h4 +up .* worker/m);
  });

  it('replaces a lost host only after it was removed', async () => {
    await world.hosts.destroy('h4');
    await world.add('h4');
    await laptop.trust('h4');
    // The new machine has another MAC address.
    await world.hosts.outside('ip neighbor flush all');
    await world.hosts.onAll('ip neighbor flush all');
    const { said } = await laptop.skein('install h1 h4');
    expect(said).toContain('has the name of another host');
    await soon(() =>
      world.on('h1', `${advised('install/refusals: skein host remove', said)} --yes`),
    );
    expect(await laptop.skein('install h1 h4')).toMatchObject({ code: 0 });
  });
});
