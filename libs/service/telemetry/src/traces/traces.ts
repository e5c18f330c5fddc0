// The interface for sending traces, independent of the library.

import type { Tracing } from '@skein/messaging';

export interface TracesOptions {
  /** Name of the service, unless the environment sets another one: `skein-gateway`. */
  readonly serviceName: string;
  /** Takes precedence over the name in the environment's resource attributes. */
  readonly givenName?: string | undefined;
  readonly version: string;
  /** The replica or host. */
  readonly instance?: string | undefined;
  /** The address to which traces are sent: `http://127.0.0.1:4318/v1/traces`. */
  readonly url: string;
  /** Called for each `OTEL_…` setting with an unknown value. */
  readonly onIgnored: (setting: string) => void;
  /** Called when sending starts to fail, and when it works again. */
  readonly onFault: (fault: string | undefined) => void;
}

export interface Traces extends Tracing {
  /** Sends the remaining traces, but waits only for a limited time. */
  close(): Promise<void>;
}
