// The installed package has no simulations, benchmarks or verification, and its errors say so.

import { afterAll, describe, expect, it } from '@jest/globals';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const home = process.env['SKEIN_HOME'] ?? new URL('../..', import.meta.url).pathname;
const folder = mkdtempSync(join(tmpdir(), 'skein-release-'));
const installed = join(folder, 'skein');
execFileSync(process.execPath, [join(home, 'tools/program-folder.mjs'), installed]);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe('the installed package', () => {
  it('prints its help', () => {
    const { status, stdout } = spawnSync(join(installed, 'skein'), ['--help'], {
      encoding: 'utf8',
    });
    expect(status).toBe(0);
    expect(stdout).toContain('Usage: skein');
  });

  it('has the page of the manual that a topic of the help names', () => {
    const help = execFileSync(join(installed, 'skein'), ['help', 'networks'], { encoding: 'utf8' });
    const [, page = ''] = /^More: (.*)$/m.exec(help) ?? [];
    expect(page).toBe(join(installed, 'docs/guides/networks.md'));
    expect(existsSync(page)).toBe(true);
  });

  it.each([
    ['simulate', 'raft'],
    ['sabotage'],
    ['bench', 'store'],
    ['verify', 'gateway'],
    ['release', 'out'],
  ])('reports that `skein %s` needs a clone', (...args) => {
    const run = spawnSync(join(installed, 'skein'), args, { encoding: 'utf8' });
    expect(run.status).not.toBe(0);
    expect(run.stderr).toContain(`skein ${args[0]} is not part of the installed package`);
  });

  it.each([['cli.js', 'network', 'list'], ['cli.js', '--help'], ['history-worker.js']])(
    '%s %s loads no schemas, which cost time and memory',
    (program, ...args) => {
      const listing = join(folder, 'loaded.cjs');
      writeFileSync(listing, "process.on('exit', () => console.log(Object.keys(require.cache)));");
      const argv = ['--require', listing, join(installed, 'dist', program), ...args];
      const env = { SKEIN_URL: 'http://127.0.0.1:1', SKEIN_TOKEN: 'unused' };
      const { stdout } = spawnSync(process.execPath, argv, { env, encoding: 'utf8' });
      const files = stdout.match(/\/[^']+\/chunks\/[^']+/g) ?? [];
      expect(files.length).toBeGreaterThan(2);
      expect(files.filter((file) => readFileSync(file, 'utf8').includes('$ZodError'))).toEqual([]);
    },
  );

  it('loads no package that only a clone has', () => {
    const dist = join(installed, 'dist');
    const files = readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter(isScript);
    const names = files.flatMap(
      (file) => readFileSync(join(dist, file), 'utf8').match(requiredPackage) ?? [],
    );
    const foundIn = (place: string): string[] =>
      [...new Set(names)].filter(
        (name) => !isBuiltin(name) && existsSync(join(place, 'node_modules', name)),
      );
    expect(foundIn(installed)).toContain('koffi');
    expect(foundIn(installed)).toEqual(foundIn(home));
  });

  it('contains fewer files than the clone’s build', () => {
    const chunks = (place: string) => readdirSync(join(place, 'dist/chunks')).filter(isScript);
    expect(chunks(installed).length).toBeLessThan(chunks(home).length);
  });
});

const isScript = (name: string): boolean => name.endsWith('.js');
/** Not at the start of a template literal: Ajv has such texts for the code that it can export. */
const requiredPackage = /(?<=(?<!`)\brequire\(["`])(@[\w-]+\/)?[\w-]+(?=["`/])/g;
