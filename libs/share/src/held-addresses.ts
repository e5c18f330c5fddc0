// Counts of addresses by their kind of holder, and the words for them in commands, errors and page.

import { z } from 'zod';
import type { KeptAs } from './facts';

export const heldSchema = z.object({
  containers: z.int(),
  services: z.int(),
  spares: z.int(),
  /** Exited containers without a restart policy. */
  jobs: z.int(),
  /** The other stopped containers. */
  stopped: z.int(),
  /** How many of `spares`, `jobs` and `stopped` cannot give way, because their hosts are down. */
  onDownHosts: z.int().optional(),
});
export type Held = z.output<typeof heldSchema>;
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
