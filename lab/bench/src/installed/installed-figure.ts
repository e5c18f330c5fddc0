// What a figure of `bench installed` consists of.

import type { Hosts } from '@skein/application';
import type { Measure, Sample } from '../figure';
import type { Side } from './sides';

/** In the order of a run. `shutdown` and `boot` end the servers of the other groups. */
export const installedGroups = [
  'lookups',
  'tcp',
  'http',
  'encrypted',
  'egress',
  'rootless',
  'command',
  'compose',
  'withdrawal',
  'shutdown',
  'boot',
  'crowd',
] as const;

export interface Figure {
  readonly figure: string;
  readonly title: string;
  /** Default: the bridge. Null: only Skein is measured. */
  readonly peerName?: string | null;
  readonly group: (typeof installedGroups)[number];
  readonly measures: readonly Measure[];
  /** Runs before the first round. Returns a function that undoes it. */
  readonly prepare?: (hosts: Hosts) => Promise<() => Promise<void>>;
  readonly measure: (hosts: Hosts, side: Side, seconds: number) => Promise<Sample>;
}

export const atMost = (atMost: number) => ({ of: 'ratio', atMost }) as const;
export const atLeast = (atLeast: number) => ({ of: 'ratio', atLeast }) as const;

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}
