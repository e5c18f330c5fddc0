// Known releases of the programs in the packages. conda-forge and Debian get a release later than
// its makers publish it, so a pin can't always be raised at once.

import { compareVersions } from '@skein/basics';
import type { Component } from './job';

/** The names are those in the CycloneDX list. */
const knownReleases = [
  { name: 'nodejs', version: '26.13.1', note: 'has security fixes, three of them in HTTP/2' },
  { name: 'nats-server', version: '2.15.3', note: 'has been released' },
];

const withoutDebianRevision = (version: string): string => version.replace(/-[^-]*$/, '');

/** Returns one warning for each packaged program that is older than a known release. */
export function pinWarnings(components: readonly Pick<Component, 'name' | 'version'>[]): string[] {
  return knownReleases.flatMap(({ name, version, note }) => {
    const older = components
      .filter((component) => component.name === name)
      .map((component) => withoutDebianRevision(component.version))
      .find((pinned) => compareVersions(pinned, version) < 0);
    if (older === undefined) return [];
    return `The packages contain ${name} ${older}, but ${version} ${note}. Raise its pin.`;
  });
}
