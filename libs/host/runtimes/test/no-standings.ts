// For tests whose containers have no namesakes.

import type { ContainerStandings } from '../src/projects/container-standings';

export function noStandings(): ContainerStandings {
  const idle = { labelsOf: () => ({}), containersOf: () => [], keepOnly: () => undefined };
  return idle as unknown as ContainerStandings;
}
