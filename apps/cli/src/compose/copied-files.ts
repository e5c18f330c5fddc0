// The local files that the hosts get: those that git tracks, and those that Compose reads.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
// eslint-disable-next-line skein/one-reader -- The files are hashed as bytes.
import { createReadStream, lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { tryOr } from '@skein/basics';
import { configFilesOf, isWithin, secretFilesOf, type Model } from './model';
import type { ProjectFolder } from './project-folder';
import { refusal } from './refusal';

export interface CopiedFile {
  /** Relative to the project's folder. */
  readonly path: string;
  /** Its place on this machine. */
  readonly source: string;
  /** Of its content, or of the target of a symbolic link. */
  readonly hash: string;
  readonly mode: number;
  /** `input`: Compose reads it. `secret`: only the hosts of the services that use it get it. */
  readonly kind: 'plain' | 'input' | 'secret';
}

export interface CopiedFiles {
  readonly files: readonly CopiedFile[];
  /** False if the folder is in no repository, so that all its files are copied. */
  readonly hasGit: boolean;
}

export const ownerOnly = 0o600;

export async function inputFiles({ root, inputs }: ProjectFolder): Promise<CopiedFile[]> {
  const files: CopiedFile[] = [];
  for (const [path, { isSecret }] of inputs) {
    const file = await describe(realpathSync(join(root, path)), path, 'input');
    if (file !== undefined) files.push(isSecret ? { ...file, mode: ownerOnly } : file);
  }
  return files;
}

export async function copiedFiles(folder: ProjectFolder, model: Model): Promise<CopiedFiles> {
  const { root } = folder;
  const tracked = await trackedFiles(root);
  const files = new Map<string, CopiedFile | undefined>();
  for (const path of tracked ?? allFiles(root))
    files.set(path, await describe(join(root, path), path, 'plain'));
  const named = model.services.flatMap((service) => [
    ...configFilesOf(model, service).map((file) => [file, 'plain'] as const),
    ...secretFilesOf(model, service).map((file) => [file, 'secret'] as const),
  ]);
  for (const [file, kind] of named.filter(([own]) => isWithin(model.root, own))) {
    const path = relative(model.root, file);
    const source = tryOr(() => realpathSync(join(root, path)), undefined);
    if (source !== undefined) files.set(path, await describe(source, path, kind));
  }
  for (const file of await inputFiles(folder)) files.set(file.path, file);
  const found = [...files.values()].filter((file) => file !== undefined);
  return { files: found, hasGit: tracked !== undefined };
}

/** Undefined if the folder is in no repository. */
async function trackedFiles(root: string): Promise<string[] | undefined> {
  const options = { cwd: root, maxBuffer: 2 ** 28, env: { ...process.env, LC_ALL: 'C' } };
  try {
    const words = ['ls-files', '-z', '--recurse-submodules'];
    return (await promisify(execFile)('git', words, options)).stdout.split('\0').filter(Boolean);
  } catch (thrown) {
    // Fails closed: a repository that git cannot read must not give its ignored files away.
    for (let folder = root; ; folder = join(folder, '..')) {
      if (lstatSync(join(folder, '.git'), { throwIfNoEntry: false })) {
        const reason = (thrown as { stderr?: string }).stderr?.trim() || String(thrown);
        throw refusal(
          `git cannot list the files of ${root}: ${reason}`,
          'Try `git ls-files` there.',
        );
      }
      if (folder === '/') return undefined;
    }
  }
}

function allFiles(root: string): string[] {
  const entries = readdirSync(root, { recursive: true, withFileTypes: true });
  return entries.map(({ parentPath, name }) => relative(root, join(parentPath, name))).sort();
}

/** Undefined for a folder, and for a file that has been deleted. */
async function describe(
  source: string,
  path: string,
  kind: CopiedFile['kind'],
): Promise<CopiedFile | undefined> {
  const found = lstatSync(source, { throwIfNoEntry: false });
  const hash = createHash('sha256');
  if (found?.isSymbolicLink()) {
    hash.update(`${readlinkSync(source)}\n`);
    return { path, source, kind, mode: 0o777, hash: `link-${hash.digest('hex')}` };
  }
  if (!found?.isFile()) return undefined;
  for await (const chunk of createReadStream(source)) hash.update(chunk as Buffer);
  // As git does, keeps only whether a file is a program. A container may run as any user.
  const usual = found.mode & 0o100 ? 0o755 : 0o644;
  const mode = kind === 'secret' ? found.mode & 0o755 : usual;
  return { path, source, kind, mode, hash: hash.digest('hex') };
}
