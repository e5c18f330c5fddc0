// Every trial of an upgrade takes its earlier releases from here.

import { join } from 'node:path';
import { execute, succeeded } from './execute';
import type { RunOptions } from './systems';

/** The commits of the last release, and of the one before it, whose hosts must be refused. */
export const releases = {
  '0.7.0': '7c332dab',
  '0.8.0': '6419701d',
} as const;
export type Release = keyof typeof releases;

export const lastRelease = Object.keys(releases).at(-1) as Release;
export const refusedRelease = Object.keys(releases).at(-2) as Release;

const buildTimeoutMs = 1_800_000;

/**
 * Returns the path of a release's Debian package, or of a folder with its `dist/`. The first call
 * on a machine builds the release from its commit, which takes some minutes.
 */
export async function earlierRelease(
  kind: 'package' | 'build',
  release: Release,
  { home, signal }: Pick<RunOptions, 'home' | 'signal'>,
): Promise<string> {
  const command = [join(home, 'lab/application/previous-release.sh'), kind, releases[release]];
  return succeeded(await execute(command, { signal, timeoutMs: buildTimeoutMs }));
}
