// Computes traffic rates from two readings of the counters. A counter that has decreased was reset: its rate is unknown until the next
// reading. Pure.

import type { Traffic } from '@skein/contracts';
import { ratesBetween, wayKey } from '@skein/gateway-client';

export interface Rate {
  readonly framesPerSecond: number;
  readonly bitsPerSecond: number;
}

/** By `${networkId} ${from} ${to}`, from the first host to the second. */
export type Rates = ReadonlyMap<string, Rate>;

export function ratesOf(former: Traffic | undefined, now: Traffic): Rates {
  return new Map(
    ratesBetween(former, now).map(({ networkId, from, to, framesPerSecond, bytesPerSecond }) => [
      wayKey(networkId, from, to),
      { framesPerSecond, bitsPerSecond: 8 * bytesPerSecond },
    ]),
  );
}

/** Both directions of a tunnel together; undefined if neither is known. */
export function tunnelRate(
  rates: Rates,
  { networkId, from, to }: { networkId: string; from: string; to: string },
): Rate | undefined {
  const both = [wayKey(networkId, from, to), wayKey(networkId, to, from)].flatMap(
    (key) => rates.get(key) ?? [],
  );
  if (both.length === 0) return undefined;
  const sum = (of: (rate: Rate) => number) => both.reduce((total, rate) => total + of(rate), 0);
  return {
    framesPerSecond: sum(({ framesPerSecond }) => framesPerSecond),
    bitsPerSecond: sum(({ bitsPerSecond }) => bitsPerSecond),
  };
}

export function rateText({ bitsPerSecond }: Rate): string {
  const steps = [
    [1e9, 'Gbit/s'],
    [1e6, 'Mbit/s'],
    [1e3, 'kbit/s'],
  ] as const;
  for (const [least, unit] of steps) {
    const value = bitsPerSecond / least;
    if (value >= 1) return `${value < 10 ? value.toFixed(1) : Math.round(value)} ${unit}`;
  }
  return `${Math.round(bitsPerSecond)} bit/s`;
}

export function bytesText(bytes: number): string {
  const step = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const amount = bytes / 1_024 ** step;
  return `${amount.toFixed(step > 0 && amount < 10 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][step]}`;
}
