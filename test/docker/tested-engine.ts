// The release of Docker that a test file uses: the machine's own, or another one that set-up has unpacked. SKEIN_DOCKER_RELEASE=docker-26
// replaces the machine's own by that one.

import { type EngineRelease, otherReleases, pathWithRelease } from '@skein/docker-engines';
import { home } from '../support/skein-command';

export interface TestedEngine {
  /** PATH on which the programs of this release come first. */
  readonly path: string;
  /** Why this release can't be tested here; null if it can. */
  readonly lacking: string | null;
  /** The major version; null for the machine's own. */
  readonly major: number | null;
}

const machinesPath = process.env['PATH'] ?? '';

export function chosenEngine(): TestedEngine {
  const chosen = process.env['SKEIN_DOCKER_RELEASE'];
  if (chosen === undefined) return { path: machinesPath, lacking: null, major: null };
  const release = otherReleases.find((each) => each === chosen);
  if (release !== undefined) return engineOf(release);
  throw new Error(`SKEIN_DOCKER_RELEASE is ${chosen}, not one of ${otherReleases.join(', ')}`);
}

function engineOf(release: EngineRelease): TestedEngine {
  const path = pathWithRelease(release, home);
  const major = Number(release.replace('docker-', ''));
  if (path !== null) return { path, lacking: null, major };
  const lacking = `not installed: node tools/setup/provide.mjs ${release}`;
  return { path: machinesPath, lacking, major };
}
