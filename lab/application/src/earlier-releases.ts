// The releases that users may run. Every trial of an upgrade takes its earlier release from here.

import { join } from 'node:path';
import { execute, succeeded } from './execute';
import type { RunOptions } from './systems';

/** The commit of each release, the oldest first. Three builds have called themselves 0.1.0. */
export const releases = {
  'the first 0.1.0': '5fc0d77f',
  'an early 0.1.0': '33750fda',
  '0.1.0': '5db8bd91',
  '0.2.0': 'e3d91f2f',
  '0.3.0': 'ad98e7bc',
  '0.4.0': '2a4a7073',
  '0.5.0': '01cdf29d',
  '0.6.0': '7377d458',
} as const;
export type Release = keyof typeof releases;

const inOrder = Object.keys(releases) as Release[];
export const lastRelease = inOrder.at(-1) as Release;

export const isOlder = (release: Release, other: Release): boolean =>
  inOrder.indexOf(release) < inOrder.indexOf(other);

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
