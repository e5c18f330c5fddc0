// The version and commit of a build.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

/**
 * Only the unchanged commit with the tag of package.json's version has that version. Every other build is on the way to the next release,
 * and has the time of its commit: `0.2.0-dev.20270104093000` before the tag `v0.2.0`, and `0.2.1-dev.…` after it.
 *
 * @param {string} clone
 * @returns {{ version: string, commit: string | null, modified: boolean, committedAt: number }} `committedAt` is in seconds.
 */
export function buildInfo(clone = root) {
  /** Null if git is missing or fails. Set-up may run as another user than the clone's owner. */
  const git = (...args) => {
    const options = { cwd: clone, encoding: 'utf8' };
    const { status, stdout } = spawnSync(
      'git',
      ['-c', `safe.directory=${clone}`, ...args],
      options,
    );
    return status === 0 ? stdout.trim() : null;
  };
  const { version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'));
  // Without a .git here, git would describe an enclosing repository.
  const head = existsSync(join(clone, '.git')) ? git('log', '-1', '--format=%H %ct') : null;
  if (head === null) return { version, commit: null, modified: false, committedAt: 0 };
  const [commit, seconds] = head.split(' ');
  const modified = git('status', '--porcelain', '--untracked-files=no') !== '';
  const facts = { commit: commit.slice(0, 7), modified, committedAt: Number(seconds) };
  const tag = `refs/tags/v${version}`;
  if (!modified && git('rev-parse', `${tag}^{commit}`) === commit) return { version, ...facts };
  const isReleased = git('merge-base', '--is-ancestor', tag, 'HEAD') !== null;
  const next = isReleased ? version.replace(/\d+$/, (patch) => Number(patch) + 1) : version;
  const time = new Date(facts.committedAt * 1_000).toISOString().replaceAll(/\D/g, '').slice(0, 14);
  return { version: `${next}-dev.${time}`, ...facts };
}
