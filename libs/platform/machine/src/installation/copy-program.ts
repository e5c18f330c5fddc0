// Copies a program of this machine, with the shared libraries that it loads, into the root folder of a container.

import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '@skein/basics';

/** `program`: its absolute path. It goes to the folder's `bin`. */
export function copyProgram(folder: string, program: string): void {
  for (const file of [program, ...librariesOf(program)]) {
    const target = file === program ? join(folder, 'bin', basename(file)) : join(folder, file);
    mkdirSync(dirname(target), { recursive: true });
    // eslint-disable-next-line skein/one-file-writer -- the folder is not in use yet
    copyFileSync(file, target);
  }
}

/** None for a static program. */
function librariesOf(program: string): string[] {
  const options = { stdio: 'pipe', encoding: 'utf8' } as const;
  const text = tryOr(() => execFileSync('ldd', [program], options), '');
  return [...text.matchAll(/(\/\S+) \(0x/g)].map(([, path]) => path ?? '');
}
