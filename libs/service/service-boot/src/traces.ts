// Sends traces to the OpenTelemetry collector if one is configured. Otherwise the packages are not loaded.

import type { Messenger } from '@skein/messaging';
import { openTraces } from '@skein/telemetry';
import type { CommonConfiguration } from './configuration';
import type { ServiceLogger } from './logging';

interface TracesOptions {
  readonly common: CommonConfiguration;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly version: string;
  /** The replica or host. */
  readonly instance: string | undefined;
}

/** Returns a function that sends the remaining traces and stops. */
export async function startTraces(
  name: string,
  { common, messenger, logger, version, instance }: TracesOptions,
): Promise<() => Promise<void>> {
  const url = collectorOf(common);
  if (url === undefined) return () => Promise.resolve();
  // OpenTelemetry's package reads this variable itself and accepts only exact names.
  process.env['OTEL_TRACES_SAMPLER'] = common.OTEL_TRACES_SAMPLER;
  const traces = await openTraces({
    serviceName: `skein-${name}`,
    givenName: common.OTEL_SERVICE_NAME,
    version,
    instance,
    url,
    onIgnored: (setting) => logger.warn({ setting }, 'setting ignored'),
    onFault: (fault) => {
      if (fault === undefined) logger.info({ url }, 'trace export has resumed');
      else logger.warn({ url, fault }, 'failed to export traces');
    },
  });
  messenger.follow(traces);
  logger.info({ url }, 'trace export started');
  return async () => {
    messenger.follow(undefined);
    await traces.close();
  };
}

/** As specified by OpenTelemetry: the endpoint for traces is used as it is, the general one gets a path. */
export function collectorOf(common: CommonConfiguration): string | undefined {
  if (common.OTEL_SDK_DISABLED || common.OTEL_TRACES_EXPORTER === 'none') return undefined;
  const { OTEL_EXPORTER_OTLP_ENDPOINT: base, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: own } = common;
  if (own !== undefined || base === undefined) return own;
  return `${base.replace(/\/+$/, '')}/v1/traces`;
}
