// What all parts of a release work with: the clone, its build, a temporary folder, and other programs.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { SkeinError } from '@skein/errors';

/** Debian's names for the processor types, with those of Node. */
export const nodeArchitectures = { amd64: 'x64', arm64: 'arm64' } as const;
export type Architecture = keyof typeof nodeArchitectures;
export const architectures = Object.keys(nodeArchitectures) as Architecture[];

/** `dist/build.json`. */
export interface Build {
  readonly version: string;
  readonly commit: string | null;
  readonly modified: boolean;
  /** In seconds. Every file of the release gets this time, so that the same commit gives the same bytes. */
  readonly committedAt: number;
}

/** An entry of a `components.json` of tools/setup/contents.mjs. */
export interface Component {
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly license?: string;
  readonly sha256?: string;
}

/** A file for users to install. */
export interface Package {
  readonly name: string;
  readonly components: readonly Component[];
}

/** Returns the output of the program. */
export type Run = (program: string, args: readonly string[], cwd?: string) => Promise<string>;

export interface Job {
  readonly home: string;
  readonly build: Build;
  readonly work: string;
  /** Where the files of the release are written. */
  readonly out: string;
  readonly isQuick: boolean;
  readonly run: Run;
}

export function runner(signal: AbortSignal, variables: Readonly<Record<string, string>> = {}): Run {
  const env = { ...process.env, LC_ALL: 'C', ...variables };
  return (program, args, cwd) =>
    new Promise((resolve, reject) => {
      execFile(program, args, { signal, env, cwd }, (error, stdout, stderr) => {
        if (error === null) return resolve(stdout.trim());
        const cause =
          error.code === 'ENOENT' ? 'it is not on PATH' : stderr.trim() || error.message;
        reject(new SkeinError('unavailable', `${basename(program)} has failed: ${cause}`));
      });
    });
}

/** The same files always give the same bytes. `args` end with the names to pack. */
export async function writeTar(job: Job, file: string, folder: string, args: readonly string[]) {
  const sameBytes = ['--format=gnu', '--sort=name', `--mtime=@${job.build.committedAt}`];
  const ofRoot = ['--owner=root:0', '--group=root:0'];
  await job.run('tar', ['--create', '--file', file, ...sameBytes, ...ofRoot, ...args], folder);
}

export const readJson = <Value>(...path: readonly string[]): Value =>
  JSON.parse(readFileSync(join(...path), 'utf8')) as Value;

export const digestOf = (algorithm: 'md5' | 'sha256', path: string): string =>
  createHash(algorithm).update(readFileSync(path)).digest('hex');

export function put(path: string, content: string | Uint8Array, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  chmodSync(path, mode);
}

export function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}
