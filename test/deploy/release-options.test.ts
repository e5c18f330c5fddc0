// `skein release` and install.sh refuse what they cannot use before they change anything. `skein verify release` tries what they make.

import { afterAll, expect, it } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pinWarnings } from '../../tools/release/src/newer-releases';
import { home } from '../support/skein-command';

const folder = mkdtempSync(join(tmpdir(), 'skein-release-'));
mkdirSync(join(folder, 'signed'));
writeFileSync(join(folder, 'signed/SHA256SUMS.sig'), '');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it.each([
  [['out', '--url', 'https://example.org/skein'], '--url needs --key'],
  [['out', '--key', 'k', '--url', "https://example.org/it's"], 'Invalid address'],
  [['out', '--key', 'k', '--url', 'example.org/skein'], 'Invalid address'],
  [['out', '--arch', 'riscv64'], 'the processor types are amd64, arm64'],
  [['signed'], 'has a signed release'],
  [['signed/SHA256SUMS.sig/out'], 'cannot be created'],
])('skein release refuses %j', (args, message) => {
  const { status, stderr } = spawnSync(
    process.execPath,
    [join(home, 'dist/cli.js'), 'release', '--quick', ...args],
    {
      cwd: folder,
      env: { ...process.env, SKEIN_HOME: home },
      encoding: 'utf8',
    },
  );
  expect(stderr).toContain(message);
  expect(status).toBe(2);
  expect(readdirSync(folder, { recursive: true }).sort()).toEqual([
    'signed',
    'signed/SHA256SUMS.sig',
  ]);
});

it.each([
  ['nodejs', '26.9.0', [expect.stringContaining('contain nodejs 26.9.0, but')]],
  ['nats-server', '2.15.1-1', [expect.stringContaining('contain nats-server 2.15.1, but')]],
  ['nats-server', '2.15.3-1', []],
  ['nodejs', '26.100.0', []],
  ['openssl', '1.0.0', []],
])('skein release warns once if the pin %s %s is behind', (name, version, warnings) => {
  const component = { name, version };
  expect(pinWarnings([component, component])).toEqual(warnings);
});

const installer = readFileSync(join(home, 'deploy/install.sh'), 'utf8');
/** Without programs on its PATH, the script can change nothing on this machine. */
const install = (input: string, ...args: string[]) =>
  spawnSync('/bin/sh', ['-s', '--', ...args], { input, env: { PATH: folder }, encoding: 'utf8' });

it('install.sh refuses an argument that is no token, and does not print it', () => {
  const { status, stderr } = install(installer, 'secret-of-another-kind');
  expect(status).toBe(1);
  expect(stderr).toMatch(/^error: The first argument must be a join token/);
  expect(stderr).not.toContain('secret');
});

it('install.sh does nothing if its download was cut off before the last line', () => {
  const cut = installer.slice(0, installer.trimEnd().lastIndexOf('\n'));
  expect(install(cut)).toMatchObject({ status: 0, stdout: '', stderr: '' });
});
