// Types the first page of docs/getting-started. The laptop is a minimal Debian with a fresh clone of
// the last commit. One of the two hosts is behind NAT, and its sudo asks for a password.
// Runs alone: it builds Skein, and boots two hosts.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addressOf, Hosts, privateAddressOf, provided, system } from '@skein/application';
import { lacking, prepareMs, signal } from '../hosts/booted-hosts';
import { allowLogins, atTerminal, sudoPassword } from '../hosts/logins';
import { home } from '../support/skein-command';
import { skipFileIf } from '../support/where-possible';
import type { Typed } from './document-shell';
import { quoted } from './path-reader';
import { stepsOf, type Machine, type Typing } from './path-steps';
import { typeStep } from './type-block';

skipFileIf(lacking);

const options = { home, signal, step: () => undefined };
const ids = { vps: 'h1', home: 'h2' } as const;
const script = join(home, 'lab/application/fresh-machine.sh');
/** The hosts have no internet. Caddy certifies such a name itself. */
const domain = 'shop.internal';
const standIns: Readonly<Record<string, string>> = {
  'echo DOMAIN=shop.example.com >.env': `echo DOMAIN=${domain} >.env`,
  'curl -sS https://shop.example.com/': `curl -ksS https://${domain}/`,
};

let folder: string | undefined;
let onLaptop: string[];
let hosts: Hosts;

/** Runs on the laptop while it has this machine's internet. */
const online = (line: string): string =>
  execFileSync(script, [...onLaptop.slice(1), 'sh', '-ec', line], { encoding: 'utf8' }).trim();

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-laptop-'));
  const root = join(folder, 'root');
  const node = join(await provided('node-26', options), '../..');
  execFileSync(script, [
    'make',
    root,
    'user',
    await system('installer', 'debian-13', options),
    node,
  ]);
  onLaptop = [script, 'run', root, 'user'];
  const startedMs = performance.now();
  online(`export NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt; ./skein setup
    for name in node-26 nats-portable; do node tools/setup/provide.mjs $name; done`);
  process.stderr.write(
    `set-up and downloads: ${Math.round((performance.now() - startedMs) / 1_000)} s\n`,
  );
  const key = online(`mkdir ~/.ssh; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
    echo StrictHostKeyChecking accept-new >~/.ssh/config; cat ~/.ssh/id_ed25519.pub`);

  const image = await system('image', 'debian-12', options);
  hosts = new Hosts({
    home,
    system: await system('reader', 'debian-13', options),
    hasSites: true,
    signal,
  });
  await hosts.start();
  await hosts.site('forward', ids.home, privateAddressOf(ids.home), '22');
  await hosts.outside(
    `echo "$2 vps ${domain}\n$3 home" >"$1/etc/hosts"`,
    ...[root, addressOf(ids.vps), addressOf(ids.home)],
  );
  for (const [name, host] of Object.entries(ids)) {
    await hosts.boot(host);
    await hosts.on(
      host,
      `mknod -m 666 /dev/tty c 5 0; hostname ${name}; echo 127.0.0.1 ${name} >>/etc/hosts`,
    );
    await allowLogins(hosts, host, key);
  }
  const caddy = join(await provided('current-caddy', options), '..');
  const pack =
    'tar -cf "$world/$1/root/srv/image.tar" -C "$2" . -C "$3" --transform "s,^caddy,usr/bin/&," caddy';
  for (const host of Object.values(ids)) await hosts.outside(pack, host, image, caddy);
  await hosts.on(ids.vps, "docker import -c 'ENV XDG_DATA_HOME=/data' /srv/image.tar caddy:2");
  await hosts.on(
    ids.home,
    'docker import /srv/image.tar redis:8; docker tag redis:8 python:3-alpine',
  );
}, prepareMs);

afterAll(async () => {
  await hosts?.stop();
  if (folder !== undefined) rmSync(folder, { recursive: true });
});

const logins = { vps: 'root@vps', home: 'admin@home' } as Readonly<Record<Machine, string>>;
const transcript: string[] = [];

/** Each command starts in the folder in which the one before it on that machine has ended. */
async function type(machine: Machine, command: string): Promise<Typed> {
  const line = `cd "$(cat ~/.folder 2>/dev/null || pwd)"; trap 'pwd >~/.folder' EXIT; ${standIns[command] ?? command}`;
  const answers = { 'assword for': sudoPassword, 'y/N': 'y' };
  const typed = machine === 'laptop' ? line : `ssh -qt ${logins[machine]} ${quoted(line)}`;
  const result = await atTerminal(hosts, onLaptop, typed, answers);
  transcript.push(`$ ${command}`, result.said);
  return result;
}

it(
  'install.md works as it is written, and shows no password',
  async () => {
    const startedMs = performance.now();
    try {
      for (const step of stepsOf('install.md')) await typeStep({ type }, step as Typing);
    } finally {
      transcript.push((await hosts.try(ids.vps, 'docker logs -n 5 two-hosts-proxy-1')).stderr);
      process.stderr.write(
        `${transcript.join('\n')}\n${Math.round((performance.now() - startedMs) / 1_000)} s\n`,
      );
    }
    expect(transcript.join()).not.toContain(sudoPassword);
    expect((await type('laptop', '~/skein/skein problem list')).said).not.toMatch(
      /warning|broken|error/,
    );
  },
  prepareMs,
);

it('a worker says first that it is one', async () => {
  const { stderr } = await hosts.try(ids.home, 'skein network list');
  expect(stderr).toMatch(/^error: This host is a worker/);
});

it('doctor finds a project that has kept its bridge', async () => {
  const report = await hosts.on(
    ids.home,
    `mkdir /srv/old; cd /srv/old
     echo 'services: { old: { image: "redis:8", command: sleep infinity, stop_signal: KILL } }' >compose.yml
     docker compose up -d
     echo 'networks: { default: { driver: skein, ipam: { driver: skein } } }' >>compose.yml
     skein doctor || true`,
  );
  expect(report).toContain('old_default is still a bridge');
});
