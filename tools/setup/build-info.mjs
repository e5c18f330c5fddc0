// The version and commit of a build.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './process.mjs';

/**
 * Only the unchanged commit with the tag of package.json's version has that version. Every other
 * build is on the way to the next release, and has the time of its commit:
 * `0.2.0-dev.20270104093000` before the tag `v0.2.0`, and `0.2.1-dev.…` after it. Sources that do
 * not tell their commit give `0.2.0-dev.0`.
 *
 * @param {string} clone
 * @returns {{ version: string, commit: string | null, modified: boolean, committedAt: number }}
 * `committedAt` is in seconds.
 */
export function buildInfo(clone = root) {
  const { version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'));
  const { described, sortsAt, ...facts } = factsOfClone(clone) ?? factsOfArchive(clone);
  const tag = `v${version}`;
  if (described === tag && !facts.modified) return { version, ...facts };
  const isReleased = described.replace(/-\d+-g\w+$/, '') === tag;
  const next = isReleased ? version.replace(/\d+$/, (patch) => Number(patch) + 1) : version;
  const time = new Date(sortsAt * 1_000).toISOString().replaceAll(/\D/g, '').slice(0, 14);
  return { version: `${next}-dev.${sortsAt === 0 ? 0 : time}`, ...facts };
}

/** Returns null without git. `described` is as `git describe` prints it, or empty. */
function factsOfClone(clone) {
  /** Null if git is missing or fails. Set-up may run as another user than the clone's owner. */
  const git = (...args) => {
    const options = { cwd: clone, encoding: 'utf8', maxBuffer: Infinity };
    const anyOwner = ['-c', `safe.directory=${clone}`];
    const { status, stdout } = spawnSync('git', [...anyOwner, ...args], options);
    return status === 0 ? stdout.trim() : null;
  };
  // Without a .git here, git would describe an enclosing repository.
  if (!existsSync(join(clone, '.git'))) return null;
  const log = git('rev-list', '--topo-order', '--reverse', '--timestamp', '--parents', 'HEAD');
  if (log === null) return null;
  const history = log.split('\n').map((line) => line.split(' '));
  const [seconds, commit] = history.at(-1);
  return {
    commit: commit.slice(0, 7),
    modified: git('status', '--porcelain', '--untracked-files=no') !== '',
    committedAt: Number(seconds),
    described: git('describe', '--tags', '--match=v[0-9]*') ?? '',
    sortsAt: increasingTimes(history).get(commit),
  };
}

/**
 * Returns the time of each commit, but at least a second after its parents. A rebase gives many
 * commits the same time, and the clock of a committer may be behind.
 */
function increasingTimes(history) {
  const times = new Map();
  for (const [seconds, commit, ...parents] of history) {
    const afterParents = parents.map((parent) => (times.get(parent) ?? 0) + 1);
    times.set(commit, Math.max(Number(seconds), ...afterParents));
  }
  return times;
}

/** Reads the file that `git archive` fills in. In a plain copy, it still has its placeholders. */
function factsOfArchive(folder) {
  const text = readFileSync(join(folder, 'tools/setup/archived-commit.txt'), 'utf8');
  const [, seconds = 0, described = ''] = /^(\d+) (\S*)/.exec(text) ?? [];
  const committedAt = Number(seconds);
  return { commit: null, modified: false, committedAt, described, sortsAt: committedAt };
}
