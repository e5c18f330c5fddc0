// A part is a feature of a host, such as its probes or its container runtimes. The agent has one
// ordered list of parts, and calls the hooks of each part in that order. All hooks are optional.

import type { DesiredState } from '@skein/dataplane';
import type { Change } from '@skein/kernel';
import type { Fault } from '@skein/problems';
import type { AgentEvent } from './mailbox';
import type { Heartbeat, Registration } from './managers/heartbeat-loop';
import type { ShareChanges } from './share/share-intake';

/** `changes` is null if not only endpoints, services and rules have changed. */
export interface Part {
  /** The next part starts when this has resolved. It needs no manager. */
  start?(): Promise<void> | void;
  /** Parts stop in the reverse order. A part leaves the kernel as it is (P4). */
  stop?(): Promise<void> | void;

  /** Gets each event before the agent handles it. */
  event?(event: AgentEvent): void;
  /** The host has a share, or the registry has answered, and has perhaps named other hosts. */
  connect?(gossip?: readonly string[]): void;
  /** The registry answers again after an outage. */
  resume?(): void;
  /** The store was restored, and may lack what this host has sent. */
  restored?(): void;

  /** Gets the new share first, for the calls of runtimes that wait for it. */
  taken?(changes: ShareChanges | null): void;
  /** Gets the new share before it is programmed. */
  share?(changes: ShareChanges | null): void;
  /** Adds what only this part knows to the desired state, before the kernel is changed. */
  desire?(desired: DesiredState): void;
  /** A network's namespace will be deleted or created again, so its sockets must be closed. */
  release?(netns: string): void;
  /** Gets the changes that the kernel was just given. */
  applied?(changes: readonly Change[], desired: DesiredState): void;
  /** Is awaited before a change of this host's own endpoints is confirmed. */
  programmed?(): Promise<unknown> | undefined;

  /** Returns this part's fields of the host's registration. */
  registration?(): Partial<Registration>;
  /** Returns this part's fields of a heartbeat. */
  heartbeat?(): Partial<Heartbeat>;
  faults?(): readonly Fault[];
}
