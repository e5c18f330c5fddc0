// The part of the simulated world that the checkers of outages look at.

import type { CommittedHistory } from '../../system/committed';
import type { SystemViolations } from '../../system/rules';
import type { DockerHost } from '../docker/docker-host';

export interface CheckedWorld {
  readonly violations: SystemViolations;
  readonly committed: CommittedHistory;
  readonly hosts: ReadonlyMap<string, DockerHost>;
  /** Lacks a host that was removed or whose folder was rolled back, until a manager has told it. */
  readonly informed: ReadonlyMap<string, DockerHost>;
  readonly isOverlayCut: (from: string, to: string) => boolean;
  /** Its messages to NATS vanish, although its connection stays open. */
  readonly isCutOff: (host: string) => boolean;
  readonly nowMs: () => number;
}
