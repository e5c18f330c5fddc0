// The version of a build follows from package.json and the history. apt, npm and Skein itself must
// all sort the versions in the order of their commits.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compareVersions } from '@skein/basics';
import { home } from '../support/skein-command';
import { lackingProgram, skipFileIf } from '../support/where-possible';

skipFileIf(lackingProgram('dpkg') ?? lackingProgram('npm'));

/** What packages of the earlier releases say, built without and with their tags. */
const earlierPackages = [
  '0.1.0',
  '0.2.0-dev.20261230022144',
  '0.2.0',
  '0.3.0-dev.20261231211033',
  '0.3.0',
  '0.4.0-dev.20270101191650',
  // The package.json of release 0.5.0 still said 0.4.0.
  '0.4.0-dev.20270103131146',
  '0.4.0',
  '0.4.1-dev.20270103131146',
  '0.5.0',
];

let folder: string;
let clone: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-versions-'));
  clone = join(folder, 'clone');
  for (const file of ['.gitattributes', 'tools/setup/archived-commit.txt'])
    cpSync(join(home, file), join(clone, file));
  setVersion('0.2.0');
  git('init');
  git('add .');
  git('commit -m first');
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

function git(line: string, day = 1): void {
  const env = { PATH: process.env['PATH'], GIT_COMMITTER_DATE: `2027-01-0${day}T09:30:00Z` };
  const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
  execFileSync('git', [...author, ...line.split(' ')], { cwd: clone, env, stdio: 'ignore' });
}

const setVersion = (version: string): void =>
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ version }));

function versionIn(sources = clone): string {
  const script = `const { buildInfo } = await import('${home}/tools/setup/build-info.mjs');
    console.log(buildInfo('${sources}').version)`;
  const args = ['--input-type=module', '--eval', script];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim();
}

function versionOfArchive(): string {
  const unpacked = mkdtempSync(join(folder, 'archive-'));
  git('archive --output ../sources.tar HEAD');
  execFileSync('tar', ['-xf', '../sources.tar'], { cwd: unpacked });
  return versionIn(unpacked);
}

/** Expects that each version is newer than the one before it. */
function expectRising(versions: readonly string[]): void {
  const npm = realpathSync(execFileSync('sh', ['-c', 'command -v npm']).toString().trim());
  const semver = createRequire(npm)('semver') as { lt(one: string, other: string): boolean };
  for (const [at, newer] of versions.slice(1).entries()) {
    const older = versions[at] ?? '';
    const comparison = [older.replace('-', '~'), 'lt', newer.replace('-', '~')];
    expect({
      older,
      newer,
      apt: spawnSync('dpkg', ['--compare-versions', ...comparison]).status === 0,
      npm: semver.lt(older, newer),
      skein: compareVersions(older, newer) < 0,
    }).toEqual({ older, newer, apt: true, npm: true, skein: true });
  }
}

it('gives this clone a version to which the package of each earlier release upgrades', () => {
  expectRising([...earlierPackages, versionIn(home)]);
});

it('gives only the tagged commit the version of a release, and sorts all others between releases', () => {
  const versions = [versionIn()];
  git('tag -a -m release v0.2.0');
  versions.push(versionIn());
  writeFileSync(join(clone, 'package.json'), '{ "version": "0.2.0" }');
  versions.push(versionIn());
  git('commit -a -m fix', 2);
  versions.push(versionIn());
  setVersion('0.3.0');
  git('commit -a -m next', 3);
  versions.push(versionIn());

  expect(versions).toEqual([
    '0.2.0-dev.20270101093000',
    '0.2.0',
    '0.2.1-dev.20270101093000',
    '0.2.1-dev.20270102093000',
    '0.3.0-dev.20270103093000',
  ]);
  expectRising(versions);
});

it('sorts a commit after its parents, also if its time is the same or earlier', () => {
  const versions = [versionIn()];
  git('branch other');
  for (const day of [3, 3, 2]) {
    git('commit --allow-empty -m more', day);
    versions.push(versionIn());
  }
  git('checkout other');
  git('merge --no-ff -m merge -', 1);
  expectRising([...versions, versionIn()]);
});

it('gives a shallow clone the version of a full one', () => {
  git('tag v0.2.0');
  git(`clone --depth 1 file://${clone} ../released`);
  setVersion('0.3.0');
  git('commit -a -m next', 2);
  git(`clone --depth 1 file://${clone} ../later`);
  expect(versionIn(join(folder, 'released'))).toBe('0.2.0');
  expect(versionIn(join(folder, 'later'))).toBe('0.3.0-dev.20270102093000');
});

it('gives an archive of the sources the version of its commit', () => {
  expect(versionOfArchive()).toBe('0.2.0-dev.20270101093000');
  git('tag -a -m release v0.2.0');
  expect(versionOfArchive()).toBe('0.2.0');
  git('commit --allow-empty -m fix', 2);
  expect(versionOfArchive()).toBe('0.2.1-dev.20270102093000');
});

it('sorts a copy without git after the last release, and before each build of a known commit', () => {
  const known = versionIn();
  rmSync(join(clone, '.git'), { recursive: true });
  expect(versionIn()).toBe('0.2.0-dev.0');
  expectRising(['0.1.0', versionIn(), known]);
});
