// Counts of addresses by their kind of holder, and the words for them in commands, errors and page.

import type { KeptAs } from './facts';

export interface Held {
  containers: number;
  services: number;
  spares: number;
  /** Exited containers without a restart policy. */
  jobs: number;
  /** The other stopped containers. */
  stopped: number;
  /** How many of `spares`, `jobs` and `stopped` cannot give way, because their hosts are down. */
  onDownHosts?: number | undefined;
}
type Holder = Exclude<keyof Held, 'onDownHosts'>;

export const nothingHeld: Readonly<Held> = {
  containers: 0,
  services: 0,
  spares: 0,
  jobs: 0,
  stopped: 0,
};

const nouns: readonly [Holder, string][] = [
  ['containers', 'container'],
  ['services', 'service'],
  ['spares', 'spare'],
  ['jobs', 'exited job'],
  ['stopped', 'stopped container'],
];

export function idleHolder(keptAs: KeptAs | undefined): Holder {
  return keptAs === undefined ? 'stopped' : `${keptAs}s`;
}

/** Returns the sum of the counts as a text, such as "2 containers, 4 spares". */
export function heldText(...counts: readonly Held[]): string {
  const sum = (key: keyof Held): number => counts.reduce((all, held) => all + (held[key] ?? 0), 0);
  const parts = nouns
    .filter(([key]) => sum(key) > 0)
    .map(([key, noun]) => `${sum(key)} ${noun}${sum(key) === 1 ? '' : 's'}`);
  const down = sum('onDownHosts') > 0 ? ` (${sum('onDownHosts')} idle on hosts that are down)` : '';
  return `${parts.join(', ') || 'no containers'}${down}`;
}
