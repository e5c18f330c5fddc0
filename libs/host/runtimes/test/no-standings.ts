// For tests whose containers have no namesakes.

import type { Standings } from '../src/projects/container-standings';

export function noStandings(): Standings {
  const nothing = (): undefined => undefined;
  const decisions = { labelsOf: () => ({}), containersOf: () => [] };
  return { ...decisions, onChange: nothing, keepOnly: nothing, shareChanged: nothing };
}
