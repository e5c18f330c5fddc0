// The Debian package: its contents, and that a system is unchanged after installing and purging it. It is installed into a copy of this
// machine's root that keeps changes in memory, and on two booted hosts with Debian 13.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  addSmallHost,
  Hosts,
  joinCommandIn,
  lackingForHosts,
  quickPackage,
  system,
} from '@skein/application';
import { newLogFolder } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

/** Runs in a mount namespace: mounts the root with a layer for changes, then installs, upgrades and removes the package. */
const life = `
set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" overlay "$1/root"
cp "$2" "$1/root/skein.deb"
mount -t tmpfs tmpfs "$1/root/run"
mount --bind /dev "$1/root/dev"
mount -t proc proc "$1/root/proc"
inside() { env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$1/root" sh -ec "$2"; }
changes() {
  cd "$1/changes"
  find . \\( -path ./var/lib/dpkg -o -path ./var/log -o -path ./var/cache -o -name skein.deb \\) -prune -o ! -type d -print -o -name '*skein*' -print
}
inside "$1" 'dpkg --force-depends --force-unsafe-io --no-triggers --install skein.deb' >&2
inside "$1" 'skein --version; ls /etc/systemd/system/multi-user.target.wants | grep skein; /usr/lib/skein/nats/nats-server --version'
inside "$1" '
  mkdir -p /var/lib/private/skein-ipam /var/lib/skein-agent /var/lib/skein-backups
  ln -s private/skein-ipam /var/lib/skein-ipam
  touch /etc/skein/ipam.creds /var/lib/skein-agent/host.nk /var/lib/skein-backups/2027-01-04T0300Z.skein-backup
  dpkg --force-unsafe-io --no-triggers --remove skein' >&2
echo kept; (changes "$1") | sort
inside "$1" 'dpkg --force-unsafe-io --no-triggers --purge skein' >&2
echo left; (changes "$1") | sort
`;

const root = process.getuid?.() === 0;
const isDebian = spawnSync('deb-systemd-helper', ['--help']).error === undefined;
const lacking = !root ? 'only root can install packages' : isDebian ? null : 'not a Debian system';

const { signal } = new AbortController();
const lackingToBoot =
  (await lackingForHosts([], signal)).map((each) => `needs ${each}`).join(', ') || null;

describeWherePossible(lacking, 'the Debian package', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-deb-'));
  let archive = '';
  const ask = (...args: string[]) => execFileSync('dpkg-deb', args, { encoding: 'utf8' });

  beforeAll(async () => {
    archive = await quickPackage(folder, { home, signal });
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('contains executable programs and readable files, but no configuration or sources', () => {
    const entries = ask('--contents', archive)
      .trim()
      .split('\n')
      .map((line) => line.split(/\s+/));
    expect(entries.length).toBeGreaterThan(200);
    expect(new Set(entries.map(([, owner]) => owner))).toEqual(new Set(['root/root']));
    const files = entries.filter(([mode = '']) => !mode.startsWith('d'));
    const runnable = files.filter(([mode]) => mode !== '-rw-r--r--');
    expect(runnable.map(([mode, , , , , path]) => `${mode} ${path}`).sort()).toEqual([
      '-rwxr-xr-x ./usr/bin/skein',
      '-rwxr-xr-x ./usr/lib/skein/deploy/keepalived/skein-claim',
      '-rwxr-xr-x ./usr/lib/skein/deploy/keepalived/skein-serves',
      '-rwxr-xr-x ./usr/lib/skein/nats/lib/nats-server',
      '-rwxr-xr-x ./usr/lib/skein/nats/nats-server',
      '-rwxr-xr-x ./usr/lib/skein/runtime/bin/node',
      'lrwxrwxrwx ./usr/lib/skein/node',
    ]);
    const paths = files.map(([, , , , , path = '']) => path);
    expect(paths).toContain('./usr/lib/skein/deploy/cni/skein');
    const misplaced = /^\.\/(etc|var|opt)\/|\.(ts|map)$|\/(test|lab|simulation)s?[./]/;
    expect(paths.filter((path) => misplaced.test(path))).toEqual([]);
  });

  it('has the license of each component in its CycloneDX list', () => {
    const print = 'dpkg-deb --fsys-tarfile "$1" | tar -xO ./usr/share/doc/skein/copyright';
    const copyright = execFileSync('sh', ['-c', print, 'sh', archive], {
      maxBuffer: 2 ** 24,
    }).toString();
    const list = readdirSync(folder).find((name) => name.endsWith('.cdx.json')) ?? '';
    const { components } = JSON.parse(readFileSync(join(folder, list), 'utf8')) as {
      components: { type: string; name: string }[];
    };
    const names = components.filter(({ type }) => type === 'library').map(({ name }) => name);
    const samples = [
      'nodejs',
      'openssl',
      'nats-server',
      'fastify',
      'react',
      'koffi',
      'node-gyp-build',
    ];
    expect(names).toEqual(expect.arrayContaining(samples));
    // Only the lab loads it.
    expect(names).not.toContain('fast-check');
    // Debian has renamed the package of this module, and koffi's license covers its addon.
    const lacking = names.filter((name) => !copyright.includes(`\n==== ${name}`));
    expect(lacking.filter((name) => !/^(golang-go\.crypto|@koromix\/)/.test(name))).toEqual([]);
  });

  it('starts only programs that it contains, and the Podman of rootless users', () => {
    const units = execFileSync('sh', [
      '-c',
      `dpkg-deb --fsys-tarfile "$1" | tar -xO --wildcards './lib/systemd/system/*'`,
      'sh',
      archive,
    ]).toString();
    expect(units).not.toContain('/opt/');
    const programs = [...units.matchAll(/^Exec(?:Start=|Stop=-)(?:env \S+ )?(\S+)/gm)].map(
      ([, path]) => path,
    );
    expect(new Set(programs)).toEqual(
      new Set(['/usr/lib/skein/node', '/usr/lib/skein/nats/nats-server', 'podman']),
    );
    // A distribution's nats-server starts at its installation, without a password.
    expect(ask('--field', archive, 'Depends', 'Recommends')).not.toContain('nats');
  });

  it('runs after its installation, keeps keys and data when removed, and leaves only backups when purged', () => {
    const system = join(folder, 'system');
    mkdirSync(system);
    const isolated = ['--mount', '--pid', '--fork', '--kill-child', 'sh', '-c', life, 'sh'];
    const { stdout, stderr } = spawnSync('unshare', [...isolated, system, archive], {
      encoding: 'utf8',
    });
    const [installed = '', kept = '', left = stderr] = stdout.split(/^(?:kept|left)\n/m);
    const [version = '', target, nats] = installed.split('\n');
    expect(version.split(' ')[0]).toBe(ask('--field', archive, 'Version').trim().replace('~', '-'));
    expect(target).toBe('skein.target');
    expect(nats).toMatch(/^nats-server: v2\./);
    expect(kept.trim().split('\n')).toEqual(
      expect.arrayContaining(['./etc/skein/ipam.creds', './var/lib/skein-agent/host.nk']),
    );
    expect(left.trim().split('\n')).toEqual([
      './var/lib/skein-backups',
      './var/lib/skein-backups/2027-01-04T0300Z.skein-backup',
    ]);
  });

  describeWherePossible(lackingToBoot, 'on two hosts with Debian 13', () => {
    let hosts: Hosts;
    afterAll(async () => {
      if (hosts === undefined) return;
      try {
        const logs = newLogFolder();
        for (const host of ['h1', 'h2'] as const) {
          const { stdout } = await hosts.try(host, 'journalctl --no-pager -o short-precise');
          writeFileSync(join(logs, `${host}.log`), stdout);
        }
      } finally {
        await hosts.stop();
      }
    });

    // The time includes the download of Debian, which .ci/run has done before.
    it('connects containers after init and join', async () => {
      const debian = await system('host', 'debian-13', { home, signal, step: () => undefined });
      hosts = new Hosts({ home, system: debian, hasSites: false, signal });
      await hosts.start();
      await Promise.all((['h1', 'h2'] as const).map((host) => addSmallHost(hosts, host, archive)));

      await hosts.on('h2', joinCommandIn(await hosts.on('h1', 'skein init')));
      await hosts.on('h1', 'skein network create web');
      const server = "sh -c 'echo hello >index.html; httpd; exec sleep infinity'";
      await hosts.on('h2', `docker run -d --name server --network web busybox ${server}`);
      const client =
        "sh -c 'ping -q -c 1 server >/dev/null && timeout 30 wget -qO- http://server/'";
      expect(await hosts.on('h1', `docker run --rm --network web busybox ${client}`)).toBe('hello');
    }, 900_000);

    it('has a snapshot for the start of commands, which all users can read', async () => {
      expect(await hosts.on('h1', 'stat -c %a /usr/lib/skein/node.snapshot')).toBe('644');
    });

    it("tells another user to use sudo, also in root's folder", async () => {
      const command = 'chmod 700 /root; cd /root; runuser -u nobody -- skein network list 2>&1';
      expect((await hosts.try('h1', command)).stdout).toContain('Run it again with sudo');
    });

    it('makes the worker a manager and back, which its upkeep carries out', async () => {
      const manages = async () =>
        (await hosts.try('h2', 'systemctl is-active skein@consensus')).code === 0;
      await hosts.on('h1', 'skein host promote h2');
      expect(await manages()).toBe(true);
      await hosts.on('h1', 'skein host demote h2');
      expect(await manages()).toBe(false);
    });

    it('restores a backup under a running container, and keeps a revoked token revoked', async () => {
      const token = await hosts.on('h1', 'skein token create stolen --role admin | head -n 1');
      await hosts.on('h1', 'skein cluster backup /root/backup && skein network create newer');
      await hosts.on('h1', `skein token revoke --yes ${token.split('-')[1]}`);
      await hosts.on('h1', 'skein cluster restore /root/backup --yes');
      const listed: unknown = JSON.parse(await hosts.on('h1', 'skein network list --json'));
      expect(listed).toMatchObject({ networks: [{ name: 'web' }] });
      const asThief = `. /etc/skein/client.env; SKEIN_URL=$SKEIN_URL SKEIN_CA=$SKEIN_CA SKEIN_TOKEN=${token}`;
      expect((await hosts.try('h1', `${asThief} skein host list 2>&1`)).stdout).toContain(
        'Invalid token',
      );
      const fetch = 'docker run --rm --network web busybox timeout 30 wget -qO- http://server/';
      await eventually(async () => expect(await hosts.on('h1', fetch)).toBe('hello'), 60_000);
    });

    it('lets the worker leave, and then knows only the manager', async () => {
      await hosts.on('h2', 'docker rm -f server && skein leave --yes');
      const listed: unknown = JSON.parse(await hosts.on('h1', 'skein host list --json'));
      expect(listed).toMatchObject({ hosts: [{ id: 'h1' }] });
      expect(await hosts.try('h2', 'systemctl is-active skein-agent')).toMatchObject({
        stdout: expect.stringMatching(/^inactive/),
      });
    });
  });
});
