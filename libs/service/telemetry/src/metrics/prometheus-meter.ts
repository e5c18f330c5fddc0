// The meter for Prometheus: the metrics of one service from the catalog, and those of its process.

import { setTimeout as delay } from 'node:timers/promises';
import { collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { catalog, durationBuckets, type Metric, type ServiceName } from './catalog';
import type { GaugeReading, Labels, Meter } from './meter';

/** The interval at which prom-client samples the event loop. */
const loopSampleMs = 10;

export class PrometheusMeter implements Meter {
  readonly #registry = new Registry();
  readonly #histograms = new Map<Metric, Histogram>();
  #processMetrics: Promise<void> | undefined;

  constructor(private readonly service: ServiceName) {
    for (const metric of Object.keys(catalog) as Metric[]) {
      const { type, services } = catalog[metric];
      if (type !== 'histogram' || !services.includes(service)) continue;
      const settings = { ...this.#settingsOf(metric), buckets: durationBuckets };
      this.#histograms.set(metric, new Histogram(settings));
    }
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  async text(): Promise<string> {
    await (this.#processMetrics ??= this.#startProcessMetrics());
    return this.#registry.metrics();
  }

  /** Not before somebody asks for metrics: measuring the event loop wakes the process a hundred times a second. */
  async #startProcessMetrics(): Promise<void> {
    collectDefaultMetrics({ register: this.#registry });
    // Without samples, the delay of the event loop would be reported as NaN.
    for (let waited = 0; waited < 3; waited += 1) await delay(loopSampleMs);
  }

  observe(metric: Metric, seconds: number, labels: Labels = {}): void {
    const histogram = this.#histograms.get(metric);
    if (histogram === undefined) throw new Error(`${this.service} has no histogram '${metric}'`);
    histogram.observe(labels, seconds);
  }

  gauge(metric: Metric, read: () => GaugeReading | Promise<GaugeReading>): void {
    const { type, services, labels } = catalog[metric];
    if (type !== 'gauge' || !services.includes(this.service)) {
      throw new Error(`${this.service} has no gauge '${metric}'`);
    }
    new Gauge({
      ...this.#settingsOf(metric),
      async collect() {
        this.reset();
        const reading = await Promise.resolve()
          .then(read)
          .catch(() => (labels.length === 0 ? NaN : []));
        if (typeof reading === 'number') this.set(reading);
        else for (const [of, value] of reading) this.set({ ...of }, value);
      },
    });
  }

  #settingsOf(metric: Metric) {
    const { name, help, labels } = catalog[metric];
    return { name, help, labelNames: [...labels], registers: [this.#registry] };
  }
}
