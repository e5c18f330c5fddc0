// A meter that measures nothing, and does not load the Prometheus client, until it is opened.

import type { Metric } from './catalog';
import type { Labels, Meter } from './meter';

type Reader = Parameters<Meter['gauge']>[1];

export class DeferredMeter<Opened extends Meter> implements Meter {
  readonly #gauges: [Metric, Reader][] = [];
  #opening: Promise<Opened> | undefined;
  #opened: Opened | undefined;

  constructor(private readonly create: () => Promise<Opened>) {}

  /** Creates the real meter at the first call. If that fails, the next call tries again. */
  open(): Promise<Opened> {
    this.#opening ??= this.create().then(
      (opened) => {
        this.#opened = opened;
        for (const [metric, read] of this.#gauges) opened.gauge(metric, read);
        return opened;
      },
      (thrown: unknown) => {
        this.#opening = undefined;
        throw thrown;
      },
    );
    return this.#opening;
  }

  observe(metric: Metric, seconds: number, labels?: Labels): void {
    this.#opened?.observe(metric, seconds, labels);
  }

  gauge(metric: Metric, read: Reader): void {
    if (this.#opened === undefined) this.#gauges.push([metric, read]);
    else this.#opened.gauge(metric, read);
  }
}
