// What a part can do on a real host, besides what the agent calls it for.

import type { Type } from '@nestjs/common';
import type { Part } from '@skein/agent';
import type { Messenger } from '@skein/messaging';
import type { Meter } from '@skein/telemetry';

export interface HostPart extends Part {
  /**
   * At a boot, Docker waits for this. So it comes before `start`, for all parts at the same time.
   */
  beforeRuntimesStart?(): Promise<void> | void;
  /** NATS is connected for the first time. The next part is called when this has resolved. */
  natsConnected?(messenger: Messenger): Promise<void> | void;
  /** Declares the part's metrics. */
  metrics?(meter: Meter): void;
  /** These answer requests over NATS. */
  readonly controllers?: readonly Type[];
  /** The objects that controllers inject by their class. */
  readonly providers?: readonly object[];
}
