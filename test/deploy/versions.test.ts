// The version of a build follows from package.json and the tags.

import { afterAll, expect, it } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compareVersions } from '@skein/basics';
import { home } from '../support/skein-command';

const clone = mkdtempSync(join(tmpdir(), 'skein-versions-'));
afterAll(() => rmSync(clone, { recursive: true, force: true }));

function git(line: string, day = 1): void {
  const env = { PATH: process.env['PATH'], GIT_COMMITTER_DATE: `2027-01-0${day}T09:30:00Z` };
  const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
  execFileSync('git', [...author, ...line.split(' ')], { cwd: clone, env, stdio: 'ignore' });
}

const setVersion = (version: string): void =>
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ version }));

function version(): string {
  const script = `const { buildInfo } = await import('${home}/tools/setup/build-info.mjs'); console.log(buildInfo('${clone}').version)`;
  const args = ['--input-type=module', '--eval', script];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).trim();
}

it('gives only the tagged commit the version of a release, and sorts all others between releases', () => {
  const versions = ['0.1.0'];
  git('init');
  setVersion('0.2.0');
  git('add package.json');
  git('commit -m first', 1);
  versions.push(version());
  git('tag -a -m release v0.2.0');
  versions.push(version());
  writeFileSync(join(clone, 'package.json'), '{ "version": "0.2.0" }');
  versions.push(version());
  git('commit -a -m fix', 2);
  versions.push(version());
  setVersion('0.3.0');
  git('commit -a -m next', 3);
  versions.push(version());

  expect(versions).toEqual([
    '0.1.0',
    '0.2.0-dev.20270101093000',
    '0.2.0',
    '0.2.1-dev.20270101093000',
    '0.2.1-dev.20270102093000',
    '0.3.0-dev.20270103093000',
  ]);
  expect(versions.toReversed().toSorted(compareVersions)).toEqual(versions);
});
