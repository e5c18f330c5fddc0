// The `OTEL_…` variables for sampling, batches and limits, which OpenTelemetry's SDK leaves to its
// caller. An invalid number is reported to `diag`, and ignored.

import { getNumberFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  type Sampler,
  type SpanLimits,
} from '@opentelemetry/sdk-trace';

const number = (name: string): number | undefined => getNumberFromEnv(`OTEL_${name}`);

export function chosenSampler(): Sampler {
  const name = getStringFromEnv('OTEL_TRACES_SAMPLER') ?? 'parentbased_always_on';
  let root: Sampler = name.endsWith('always_off') ? new AlwaysOffSampler() : new AlwaysOnSampler();
  if (name.endsWith('ratio'))
    root = new TraceIdRatioBasedSampler(number('TRACES_SAMPLER_ARG') ?? 1);
  return name.startsWith('parentbased') ? new ParentBasedSampler({ root }) : root;
}

export const batchSettings = () => ({
  scheduledDelayMillis: number('BSP_SCHEDULE_DELAY'),
  exportTimeoutMillis: number('BSP_EXPORT_TIMEOUT'),
  maxQueueSize: number('BSP_MAX_QUEUE_SIZE'),
  maxExportBatchSize: number('BSP_MAX_EXPORT_BATCH_SIZE'),
});

export const spanLimits = (): SpanLimits => ({
  attributeValueLengthLimit:
    number('SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT') ?? number('ATTRIBUTE_VALUE_LENGTH_LIMIT'),
  attributeCountLimit: number('SPAN_ATTRIBUTE_COUNT_LIMIT') ?? number('ATTRIBUTE_COUNT_LIMIT'),
  linkCountLimit: number('SPAN_LINK_COUNT_LIMIT'),
});
