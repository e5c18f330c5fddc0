// install.sh and ./skein with stand-ins for the programs that would change this machine. `skein verify release` uses the real ones.

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { home } from '../support/skein-command';
import { describeWherePossible, lackingProgram } from '../support/where-possible';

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

// Two public keys, and the first one's signature of the line `sums`.
const releaseKey = `
  mDMEazg2lhYJKwYBBAHaRw8BAQdAM2+m/WxxOCgwflClp0mCfhmvfyOXgdz3w3tm+hnurhq0DWFAZXhhbXBsZS5vcmeIkAQT
  FggAOBYhBCHCKhwypZQEofSxfR5mVWWH9hGLBQJrODaWAhsDBQsJCAcCBhUKCQgLAgQWAgMBAh4BAheAAAoJEB5mVWWH9hGL
  /8MA/1AiYHl/7U+CUEUN+CStbvXrp7VkTMFi+qYQoPxbSymRAPwMRWlGXjMMHMVq6PKHW7c4vyhrKAbkb2HIHCU+SdERBg==
`;
const otherKey = `
  mDMEazg2lhYJKwYBBAHaRw8BAQdA8mO2v34iO9XcW10548yAmDgJ8L5gowWHQGTvXxBU7Ki0DWJAZXhhbXBsZS5vcmeIkAQT
  FggAOBYhBDyQPTOJudiEjUX5axqXakVTq19iBQJrODaWAhsDBQsJCAcCBhUKCQgLAgQWAgMBAh4BAheAAAoJEBqXakVTq19i
  AvEA/RLARsRhEXv6r/43axObEtfpzjc8Zic5ybCEmlYOKUVmAP9pbahLeGcO8Ydfeg8kIG5oCEJzAlJoaIV1fjabBZaQAA==
`;
const signature = `
  iIQEABYIACwWIQQhwiocMqWUBKH0sX0eZlVlh/YRiwUCazg2lg4cYUBleGFtcGxlLm9yZwAKCRAeZlVlh/YRi/aiAQDRNLJG
  8ogrQCgqe+TKgjV1dwKFGIccGz8Igg6IjD7hWAD5AXPzXTPa+OExmYejcYLFO8flS7ZnT1B1/XBCwYKtFA0=
`;

for (const program of ['gpgv', 'gpg']) {
  const lacking = lackingProgram(program);
  describeWherePossible(lacking, `install.sh with only ${program}`, () => {
    const signed = { key: releaseKey, sums: 'sums\n', signature };
    it.each([
      ['accepts signed checksums', signed, true],
      ['refuses changed checksums', { ...signed, sums: 'other\n' }, false],
      ['refuses the signature of another key', { ...signed, key: otherKey }, false],
      ['refuses an empty signature', { ...signed, signature: '' }, false],
      ['refuses a key in place of a signature', { ...signed, signature: releaseKey }, false],
    ])('%s', (_name, files, isAccepted) => {
      writeFileSync(join(folder, 'skein.gpg'), files.key, 'base64');
      writeFileSync(join(folder, 'SHA256SUMS'), files.sums);
      writeFileSync(join(folder, 'SHA256SUMS.sig'), files.signature, 'base64');
      const { status } = inInstaller(
        `ln -s "$(command -v ${program})"; PATH=$PWD; check_signature`,
      );
      expect(status === 0).toBe(isAccepted);
    });
  });
}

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
