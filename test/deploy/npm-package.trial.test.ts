// Skein as an npm package: packed from this clone, installed elsewhere, and used like a new user does.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { prepareCleanUp } from '../support/clean-up';
import { home } from '../support/skein-command';

const folder = mkdtempSync(join(tmpdir(), 'skein-npm-'));
const place = join(folder, 'prefix/lib/node_modules/skein');
const state = join(folder, 'state');
let archive = '';

const {
  SKEIN_HOME: _home,
  SKEIN_URL: _url,
  SKEIN_TOKEN: _token,
  ...environment
} = process.env as Record<string, string>;
const env = {
  ...environment,
  PATH: `${join(folder, 'prefix/bin')}:${environment['PATH']}`,
  XDG_STATE_HOME: state,
};

function type(line: string) {
  const run = spawnSync('sh', ['-c', line], { cwd: folder, env, encoding: 'utf8' });
  return { line, code: run.status, said: run.stdout + run.stderr };
}

const files = () => readdirSync(place, { recursive: true }).map(String).sort();

beforeAll(() => {
  const release = [join(home, 'dist/cli.js'), 'release', folder, '--only', 'npm', '--quick'];
  execFileSync(process.execPath, release, { env: { ...process.env, SKEIN_HOME: home } });
  archive = join(folder, readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? '');
  mkdirSync(state);
  const install = ['install', '--global', '--prefer-offline', '--loglevel=error'];
  execFileSync('npm', [...install, '--prefix', join(folder, 'prefix'), archive], { cwd: folder });
});

afterAll(prepareCleanUp(folder, [join(folder, 'prefix/bin/skein')], env));

it('contains the product, but no sources, tests or lab', () => {
  const packed = execFileSync('tar', ['-tzf', archive], { encoding: 'utf8' }).trim().split('\n');
  expect(packed).toContain('package/dist/cli.js');
  expect(packed).toContain('package/dist/LICENSES.txt');
  expect(packed).toContain('package/dist/dashboard/index.html');
  // Some pages of the manual are about tests.
  const withoutPages = packed.filter((path) => !/^package\/docs\/.*\.md$/.test(path));
  expect(
    withoutPages.filter((path) => /\.(ts|tsx|map)$|lab(?!el)|test|^package\/tools/.test(path)),
  ).toEqual([]);
});

it('prints its build', () => {
  const { said } = type('skein --version');
  expect(said).toMatch(
    /^\d+\.\d+\.\d+(-dev\.\d+)? \((commit [0-9a-f]{7}|built without git).*, data format \d+\)\n$/,
  );
});

it('runs a cluster on which the suggested commands work, and leaves nothing behind', () => {
  const before = files();
  const up = type('skein up --single --port 0 --nats-port 0');
  expect(up).toMatchObject({ code: 0 });
  const suggested = [...up.said.matchAll(/^ {4}(skein .*)$/gm)].map(([, line = '']) => type(line));
  expect(suggested).toHaveLength(4);
  expect(suggested.filter(({ code }) => code !== 0)).toEqual([]);
  expect(suggested.at(-1)?.said).toContain('3 received');
  expect(type('skein down --purge')).toMatchObject({ code: 0 });
  expect(type('skein status --json').said).toBe('[]\n');
  expect(readdirSync(state, { recursive: true }).sort()).toEqual(['skein', 'skein/run']);
  expect(files()).toEqual(before);
});
