// The version and commit of the build, for `skein --version`.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

export function buildInfo() {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  // Without a .git here, git would describe an enclosing repository.
  const commit = existsSync(join(root, '.git')) ? git('rev-parse', '--short=7', 'HEAD') : null;
  const modified = commit !== null && git('status', '--porcelain', '--untracked-files=no') !== '';
  return { version, commit, modified };
}

/** Null if git is missing or fails. Set-up may run as another user than the clone's owner. */
function git(...args) {
  const { status, stdout } = spawnSync('git', ['-c', `safe.directory=${root}`, ...args], {
    cwd: root,
    encoding: 'utf8',
  });
  return status === 0 ? stdout.trim() : null;
}
