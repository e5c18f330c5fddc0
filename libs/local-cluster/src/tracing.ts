// Lets the services of a local cluster reach a trace collector outside of their network namespace. They connect to an
// address on the underlay, and the data is forwarded through a Unix socket.

import { SkeinError } from '@skein/errors';
import { underlayAddress } from './layout';

/** `OTEL_…` settings as specified by OpenTelemetry. */
export type TracingSettings = Readonly<Record<string, string>>;

export interface Collector {
  readonly host: string;
  readonly port: number;
}

/** The port at which the cluster's services reach the collector. Also the default port of collectors. */
export const traceProxyPort = 4318;

const own = 'OTEL_EXPORTER_OTLP_TRACES_ENDPOINT';
const forAll = 'OTEL_EXPORTER_OTLP_ENDPOINT';

/**
 * The settings in an environment, if it names a collector. Throws `invalid_request` if the collector can't be reached
 * from the cluster.
 */
export function tracingIn(
  environment: Readonly<Record<string, string | undefined>>,
): TracingSettings | undefined {
  const settings: Record<string, string> = {};
  for (const [name, value] of Object.entries(environment)) {
    if (name.startsWith('OTEL_') && value !== undefined && value !== '') settings[name] = value;
  }
  if (settings[own] === undefined && settings[forAll] === undefined) return undefined;
  collectorOf(settings);
  return settings;
}

export function collectorOf(settings: TracingSettings): Collector {
  const [name, text] =
    settings[own] === undefined ? [forAll, settings[forAll] ?? ''] : [own, settings[own]];
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:') {
    const message = `${name}: a local cluster sends traces to an address with http:// only`;
    throw new SkeinError('invalid_request', message, { field: name });
  }
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port) || 80 };
}

/** The same settings with the forwarding address instead of the collector's. */
export function asSeenInside(settings: TracingSettings): TracingSettings {
  const name = settings[own] === undefined ? forAll : own;
  const { [own]: _own, [forAll]: _forAll, ...others } = settings;
  const { pathname } = new URL(settings[name] ?? '');
  const inside = `http://${underlayAddress}:${traceProxyPort}${pathname === '/' ? '' : pathname}`;
  return { ...others, [name]: inside };
}
