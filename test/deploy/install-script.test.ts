// install.sh and ./skein with stand-ins for the programs that would change this machine. `skein verify release` uses the real ones.

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { home } from '../support/skein-command';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'skein-install-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const standIn = (name: string, script: string): void =>
  writeFileSync(join(folder, name), `#!/bin/sh\n${script}`, { mode: 0o755 });
const run = (...args: string[]) =>
  spawnSync('sh', args, {
    cwd: folder,
    env: { PATH: `${folder}:${process.env['PATH']}` },
    encoding: 'utf8',
  });

/** Calls one function of the script. */
function inInstaller(call: string) {
  const script = readFileSync(join(home, 'deploy/install.sh'), 'utf8').replace(
    /^main .*$/m,
    `work=.; ${call}`,
  );
  return run('-c', script);
}

it('install.sh waits while another apt holds the lock of the lists', () => {
  standIn('sleep', '');
  standIn(
    'apt-get',
    `echo >>calls; [ $(wc -l <calls) = 3 ] || { echo 'E: Could not get lock /var/lib/apt/lists/lock' >&2; exit 100; }`,
  );
  expect(inInstaller('update_from list')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^Waiting for another apt[^\n]*\n$/),
    stderr: '',
  });
});

it.each([
  ['E: Could not get lock /var/lib/apt/lists/lock', /^error: Another apt still holds its lock/],
  ['E: The repository is not signed', /is not signed\nerror: .*does not match its signature/],
])('install.sh names the cause if apt keeps saying: %s', (message, expected) => {
  standIn('sleep', '');
  standIn('apt-get', `echo '${message}' >&2; exit 100`);
  expect(inInstaller('update_from list')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(expected),
  });
});

it('./skein demo says what to type before it builds, if user namespaces are forbidden', () => {
  mkdirSync(join(folder, 'clone/tools'), { recursive: true });
  copyFileSync(join(home, 'skein'), join(folder, 'clone/skein'));
  writeFileSync(join(folder, 'clone/tools/setup.mjs'), 'console.log("building"); process.exit(1)');
  standIn('id', 'echo 1000');
  standIn('unshare', 'exit 1');
  expect(run('clone/skein', 'demo')).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining('sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0'),
  });
  standIn('unshare', '');
  expect(run('clone/skein', 'demo').stdout).toBe('building\n');
});
