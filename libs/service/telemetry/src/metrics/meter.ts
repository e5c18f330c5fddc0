// The interface through which services report metrics.

import type { Metric } from './catalog';

export type Labels = Readonly<Record<string, string>>;

export interface Meter {
  /** Adds a duration in seconds to a histogram. */
  observe(metric: Metric, seconds: number, labels?: Labels): void;
  /** Registers a gauge that is read at each scrape. If `read` throws, the gauge has no value in that scrape. */
  gauge(metric: Metric, read: () => GaugeReading | Promise<GaugeReading>): void;
}

/** A single value, or one for each set of labels. */
export type GaugeReading = number | readonly (readonly [Labels, number])[];

export const silentMeter: Meter = { observe: () => undefined, gauge: () => undefined };
