// A copy of the working tree, in which `skein sabotage` changes a file and runs tests.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, lstatSync } from 'node:fs';
import { cp, mkdir, mkdtemp, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { readOwnFile } from '@skein/machine';

/** Where programs run, and the signal that interrupts them. */
interface Tree {
  readonly folder: string;
  readonly signal: AbortSignal;
}

/** `code` is null if the program was ended at its time limit. */
export interface Ended {
  readonly code: number | null;
  readonly output: string;
}

export interface Tests {
  /** Files or folders. */
  readonly paths: readonly string[];
  /** Only the tests with this text in their name run. */
  readonly named?: string | undefined;
}

/** For each file or folder of tests. A sabotage may make them hang. */
const testLimitMs = 300_000;

export const isSystemTest = (path: string): boolean =>
  /^test\/(?!repository\/)|\.(system|trial)\.test\.ts$/.test(path);

/** Most system tests run the built programs. The kernel's tests bundle their own. */
const needsBuild = (path: string): boolean =>
  isSystemTest(path) && !/^(test\/kernel|lab\/simulation)\//.test(path);

/** If the copy has a dist/, that is built from its files as they are now. */
export class TreeCopy {
  private constructor(private readonly tree: Tree) {}

  /** Dependencies, downloaded programs and the history are shared with `home`. */
  static async create(home: Tree): Promise<TreeCopy> {
    const folder = await mkdtemp(join(tmpdir(), 'skein-sabotage-'));
    const copy = new TreeCopy({ folder, signal: home.signal });
    try {
      await copy.#fill(home);
      return copy;
    } catch (thrown) {
      await copy.remove();
      throw thrown;
    }
  }

  async #fill(home: Tree): Promise<void> {
    const { folder } = this.tree;
    // Trials build packages, whose versions and earlier releases come from the history.
    await git(home, 'clone', '--quiet', '--shared', '--no-checkout', '.', folder);
    for (const file of await filesOf(home)) {
      await mkdir(dirname(join(folder, file)), { recursive: true });
      await cp(join(home.folder, file), join(folder, file), { verbatimSymlinks: true });
    }
    await git(this.tree, 'reset', '--quiet');
    await mkdir(join(folder, '.skein'));
    for (const shared of ['node_modules', '.skein/tools']) {
      const target = join(home.folder, shared);
      if (existsSync(target)) await symlink(target, join(folder, shared));
    }
  }

  remove(): Promise<void> {
    return rm(this.tree.folder, { recursive: true, force: true });
  }

  /** Empty if the file is missing. */
  read(file: string): string {
    const path = join(this.tree.folder, file);
    return existsSync(path) ? readOwnFile(path) : '';
  }

  /** Runs the tests while the file has this text. */
  async testWith(file: string, text: string, tests: Tests): Promise<Ended> {
    const path = join(this.tree.folder, file);
    const original = this.read(file);
    const setAside = join(this.tree.folder, '.skein', 'unchanged-dist');
    if (existsSync(this.#dist)) await rename(this.#dist, setAside);
    await writeFile(path, text);
    try {
      return await this.test(tests);
    } finally {
      await writeFile(path, original);
      await rm(this.#dist, { recursive: true, force: true });
      if (existsSync(setAside)) await rename(setAside, this.#dist);
    }
  }

  get #dist(): string {
    return join(this.tree.folder, 'dist');
  }

  /** Stops at the first failure. */
  async test({ paths, named }: Tests): Promise<Ended> {
    const areFast = !paths.some(isSystemTest);
    if (paths.some(needsBuild) && !existsSync(this.#dist)) await this.#build();
    // Not through tools/jest.mjs: Jest would outlive that process when it is killed at the limit.
    const jest = ['--experimental-vm-modules', '--no-warnings', 'node_modules/jest/bin/jest.js'];
    const options = [
      ...['--selectProjects', areFast ? 'fast' : 'system'],
      ...(areFast || paths.every(isSystemTest) ? [] : ['fast']),
      ...['--runInBand', '--silent', '--bail', '--forceExit'],
      // The cache is by path, so it is of no use after the copy has gone.
      `--cacheDirectory=${join(this.tree.folder, '.skein', 'jest')}`,
      ...(named === undefined ? [] : [`--testNamePattern=${named}`]),
      // A broken rule can make one fast test hang, and a later one fail.
      ...(areFast ? [`--testTimeout=${testLimitMs / 5}`] : []),
    ];
    const limitMs = paths.length * testLimitMs;
    return run(process.execPath, [...jest, ...paths, ...options], this.tree, limitMs);
  }

  async #build(): Promise<void> {
    const { code, output } = await run(process.execPath, ['tools/build.mjs'], this.tree);
    if (code !== 0) throw new SkeinError('internal', `Failed to build the copy: ${output}`);
  }
}

/** Changes with each file that the outcome of a sabotage may depend on, besides its own entry. */
export async function digestOf(home: Tree): Promise<string> {
  const hash = createHash('sha256');
  for (const file of await filesOf(home)) {
    const path = join(home.folder, file);
    if (/\.md$|^lab\/sabotage\//.test(file) || !lstatSync(path).isFile()) continue;
    hash.update(`${file}\0`).update(readOwnFile(path));
  }
  return hash.digest('hex');
}

/** Returns the files that Git tracks or would add. */
async function filesOf(home: Tree): Promise<string[]> {
  const listed = await git(home, 'ls-files', '-z', '-c', '-o', '--exclude-standard');
  // Git also lists files that are deleted but not committed.
  const exists = (file: string): boolean =>
    lstatSync(join(home.folder, file), { throwIfNoEntry: false }) !== undefined;
  return [...new Set(listed.split('\0'))].filter((file) => file !== '' && exists(file));
}

async function git(tree: Tree, ...args: string[]): Promise<string> {
  const { code, output } = await run('git', args, tree);
  if (code !== 0) throw new SkeinError('unavailable', `git ${args[0]} has failed: ${output}`);
  return output;
}

async function run(
  program: string,
  args: readonly string[],
  { folder, signal }: Tree,
  limitMs = testLimitMs,
): Promise<Ended> {
  signal.throwIfAborted();
  // A group of its own, so that the servers of a test end with it.
  const child = spawn(program, args, {
    cwd: folder,
    env: { ...process.env, SKEIN_STOP_AT_FAILURE: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  const collect = (chunk: Buffer): void => void (output += chunk.toString());
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  const end = (by: NodeJS.Signals): void => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-Number(child.pid), by);
  };
  const interrupt = (): void => end('SIGINT');
  const limit = setTimeout(end, limitMs, 'SIGKILL');
  signal.addEventListener('abort', interrupt);
  const [code] = await once(child, 'close').finally(() => {
    clearTimeout(limit);
    signal.removeEventListener('abort', interrupt);
  });
  signal.throwIfAborted();
  return { code, output };
}
