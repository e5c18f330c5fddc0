// Measured values, goals, and the summary of all rounds: median and spread, and the ratio to the peer in the same run.

import { ofMedians, type RatioOf } from './ratio';
import { spreadOf, type Spread } from './spread';

/** The measured values of one round, by the name of the measure. */
export type Sample = Readonly<Record<string, number>>;

/** A limit for the ratio to the peer, or for the median. */
export type Goal =
  | { readonly of: 'ratio'; readonly atLeast: number }
  | { readonly of: 'ratio'; readonly atMost: number }
  | { readonly of: 'value'; readonly atMost: number }
  | { readonly of: 'value'; readonly atLeast: number };

export interface Measure {
  readonly name: string;
  readonly unit:
    | 'per second'
    | 'Gbit/s'
    | 'ms'
    | 'µs'
    | 'ms per Gbit'
    | 's'
    | 'kB'
    | 'MiB'
    | '%'
    | 'count';
  readonly goal?: Goal;
}

export interface FigureRow {
  readonly figure: string;
  readonly title: string;
  readonly measure: string;
  readonly unit: Measure['unit'];
  readonly skein: Spread | null;
  readonly peer: Spread | null;
  /** Skein's median relative to the peer's. */
  readonly ratio: number | null;
  /** The ratio's standard error; null if unknown, as for a ratio of medians. */
  readonly ratioError: number | null;
  readonly goal: string | null;
  /** Null if there is no goal, or no peer to compare with. */
  readonly met: boolean | null;
}

export function rowsOf(
  head: { readonly figure: string; readonly title: string },
  measures: readonly Measure[],
  samples: { readonly skein: readonly Sample[]; readonly peer: readonly Sample[] },
  ratioOf: RatioOf = ofMedians,
): FigureRow[] {
  return measures.map(({ name, unit, goal }) => {
    const ours = samples.skein.map((sample) => sample[name]);
    const theirs = samples.peer.map((sample) => sample[name]);
    const [skein, peer] = [spreadOf(ours), spreadOf(theirs)];
    const { ratio = null, error: ratioError = null } = ratioOf(ours, theirs) ?? {};
    return {
      ...head,
      measure: name,
      unit,
      skein,
      peer,
      ratio,
      ratioError,
      goal: goal === undefined ? null : goalText(goal, unit),
      met: goal === undefined ? null : isMet(goal, skein?.median ?? null, ratio),
    };
  });
}

export function isMet(goal: Goal, value: number | null, ratio: number | null): boolean | null {
  const judged = goal.of === 'ratio' ? ratio : value;
  if (judged === null) return null;
  return 'atLeast' in goal ? judged >= goal.atLeast : judged <= goal.atMost;
}

export function goalText(goal: Goal, unit: string): string {
  const [sign, bound] = 'atLeast' in goal ? ['≥', goal.atLeast] : ['≤', goal.atMost];
  return goal.of === 'ratio' ? `${sign} ${bound}×` : `${sign} ${bound} ${unit}`;
}
