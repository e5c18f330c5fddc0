// Computes traffic rates from two readings of the hosts' counters.

import type { Traffic } from '@skein/contracts';

type Way = Traffic['ways'][number];

export interface WayRate extends Omit<Way, 'at'> {
  readonly framesPerSecond: number;
  readonly bytesPerSecond: number;
}

export const wayKey = (networkId: string, from: string, to: string): string =>
  `${networkId} ${from} ${to}`;

/** Largest first. A counter that has decreased was reset, so its way is left out. */
export function ratesBetween(before: Traffic | undefined, after: Traffic): WayRate[] {
  const former = new Map(before?.ways.map((way) => [wayKey(way.networkId, way.from, way.to), way]));
  const rates = after.ways.flatMap(({ at, ...way }) => {
    const then = former.get(wayKey(way.networkId, way.from, way.to));
    if (then === undefined || at <= then.at || way.frames < then.frames) return [];
    const seconds = (at - then.at) / 1_000;
    const framesPerSecond = (way.frames - then.frames) / seconds;
    return { ...way, framesPerSecond, bytesPerSecond: (way.bytes - then.bytes) / seconds };
  });
  return rates.sort((a, b) => b.bytesPerSecond - a.bytesPerSecond);
}
