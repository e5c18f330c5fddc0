// What git does with the files of a user's clone.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { home } from '../support/skein-command';

const folder = mkdtempSync(join(tmpdir(), 'skein-clone-'));
const files = ['skein', 'deploy/image/skein-service', 'deploy/nats.conf', 'docs/images/page.png'];
const env = { PATH: process.env['PATH'] };
const git = (...args: string[]): string =>
  execFileSync('git', args, { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' });

beforeAll(() => {
  for (const file of [...files, '.gitattributes', '.gitignore'])
    cpSync(join(home, file), join(folder, file));
  git('init');
  git('add', '.');
  git('-c', 'core.autocrlf=true', 'checkout-index', '--all', '--prefix=windows/');
});
afterAll(() => rmSync(folder, { recursive: true }));

it.each(files)('core.autocrlf does not change %s', (file) => {
  const checkedOut = readFileSync(join(folder, 'windows', file));
  expect(checkedOut.equals(readFileSync(join(home, file)))).toBe(true);
});

it("git ignores the files with a user's passwords", () => {
  expect(git('check-ignore', '.env', 'deploy/.env')).toBe('.env\ndeploy/.env\n');
});
