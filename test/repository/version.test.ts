// A build takes its version from package.json. If that stays behind the changelog, a new build
// sorts before the releases that it follows.

import { expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastRelease } from '../../lab/application/src/earlier-releases';

const root = new URL('../..', import.meta.url).pathname;
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

it.each(['package.json', 'package-lock.json'])(
  '%s has the newest version of the changelog; `npm version --no-git-tag-version` sets it',
  (path) => {
    const [, newest] = /^## (\d+\.\d+\.\d+)/m.exec(read('CHANGELOG.md')) ?? [];
    expect(JSON.parse(read(path))).toHaveProperty('version', newest);
  },
);

it('the trials upgrade from the release before the newest one of the changelog', () => {
  const [, previous] = read('CHANGELOG.md').match(/(?<=^## )\d+\.\d+\.\d+/gm) ?? [];
  expect(lastRelease).toBe(previous);
});
