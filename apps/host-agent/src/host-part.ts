// What a part can do on a real host, besides what the agent calls it for.

import type { Type } from '@nestjs/common';
import type { Part } from '@skein/agent';
import type { Messenger } from '@skein/messaging';
import type { Report } from '@skein/problems';
import type { Meter } from '@skein/telemetry';

export interface HostPart extends Part {
  /** Comes before `start`. At a boot Docker waits for it, so all parts open at the same time. */
  open?(): Promise<void> | void;
  /** NATS is connected for the first time. The next part joins when this has resolved. */
  join?(messenger: Messenger): Promise<void> | void;
  /** Is called every few seconds. Never rejects. */
  check?(): Promise<void>;
  /** Is asked every few seconds for the list of problems (P15). */
  problems?(): Promise<readonly Report[]> | readonly Report[];
  /** Declares the part's metrics. */
  measure?(meter: Meter): void;
  /** These answer requests over NATS. */
  readonly controllers?: readonly Type[];
  /** The objects that controllers inject by their class. */
  readonly providers?: readonly object[];
}
