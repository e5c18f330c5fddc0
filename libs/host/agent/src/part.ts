// A part is a feature of a host, such as its probes or the plugin for a container runtime. The
// agent has one ordered list of parts, and calls the hooks of each part in that order. All hooks
// are optional.

import type { Fault, Report } from '@skein/problems';
import type { AgentEvent } from './mailbox';
import type { Heartbeat, Registration } from './managers/heartbeat-loop';
import type { ShareChanges } from './share/share-intake';

export interface Part {
  /** The next part starts when this has resolved. It needs no manager. */
  start?(): Promise<void> | void;
  /** Parts stop in the reverse order. A part leaves the kernel as it is (P4). */
  stop?(): Promise<void> | void;

  /** Gets each event before the agent handles it. */
  event?(event: AgentEvent): void;
  /**
   * Gets the new share before it is programmed. `changes` is null if not only endpoints, services
   * and rules have changed.
   */
  shareChanged?(changes: ShareChanges | null): void;
  /** Is awaited before a change of this host's own endpoints is confirmed. */
  kernelProgrammed?(): Promise<unknown> | undefined;

  /** Returns this part's fields of the host's registration. */
  registration?(): Partial<Registration>;
  /** Returns this part's fields of a heartbeat. */
  heartbeat?(): Partial<Heartbeat>;
  /**
   * Returns what is wrong now (P15). It is asked with each push, so a part with a costly check
   * makes that by itself, and returns the last result.
   */
  problems?(): readonly (Fault | Report)[];
}

/** A fault goes into the answers to pushes too, since requests may fail because of it. */
export function isFault(problem: Fault | Report): problem is Fault {
  return 'message' in problem;
}
