// Loads the OpenTelemetry packages only if traces are exported.

import type { Traces, TracesOptions } from './traces';

export async function openTraces(options: TracesOptions): Promise<Traces> {
  const { OpenTelemetry } = await import('./open-telemetry');
  return new OpenTelemetry(options);
}
