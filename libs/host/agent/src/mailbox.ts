// Everything that can happen to an agent, and the mailbox through which it arrives. A part that
// needs something from a part that is built after it posts an event. `Agent` handles them.

import type { registerHostContract, ReplyOf, SkeinError } from '@skein/contracts';
import type { Look } from './kernel/kernel-ports';
import type { Moment } from './kernel/lease';
import type { Repair } from './kernel/repairs';
import type { Change } from './saved/saved-format';
import type { ProgramReply, Push } from './share/share-intake';

export interface PushEvent {
  readonly kind: 'push';
  readonly push: Push;
  readonly resolve: (reply: ProgramReply) => void;
  readonly reject: (thrown: unknown) => void;
}

/** The kernel must follow something other than a push. */
export interface ProgramEvent {
  readonly kind: 'program';
  /** A setting of the host has changed, which can concern any part of the share. */
  readonly isWhole?: boolean;
  readonly resolve?: (result: { readonly bridgeGuardFault: string | undefined }) => void;
  readonly reject?: (thrown: unknown) => void;
}

export type AgentEvent =
  // From the managers.
  | PushEvent
  | { readonly kind: 'registered'; readonly reply: ReplyOf<typeof registerHostContract> }
  | { readonly kind: 'heartbeatEnded'; readonly isAnswered: boolean }
  | { readonly kind: 'leaseGranted'; readonly sentAt: Moment; readonly leaseMs: number }
  | { readonly kind: 'managersListed'; readonly areNew: boolean }
  | { readonly kind: 'enrolmentChanged' | 'natsChanged' | 'linkChanged' }
  // The host has a share, or the registry has answered, and has perhaps named other hosts.
  | { readonly kind: 'connected'; readonly gossip?: readonly string[] | undefined }
  // The registry answers again after an outage. A restored store may lack what this host has sent.
  | { readonly kind: 'managerReturned' | 'storeRestored' }
  // The registry is too old, an operator has removed the host, or another machine has its key.
  | { readonly kind: 'tooOld' | 'dismissed'; readonly refusal: SkeinError }
  | { readonly kind: 'displaced' }
  // From the uses, after a runtime's call, a statement or a share.
  | ProgramEvent
  | { readonly kind: 'save'; readonly change: Change }
  | { readonly kind: 'use'; readonly key: string; readonly isReportDue: boolean }
  // From the other hosts.
  | { readonly kind: 'frame'; readonly networkId: string; from: string; bytes: Uint8Array }
  | { readonly kind: 'hostsLost'; readonly hosts: ReadonlySet<string> }
  | { readonly kind: 'handshakesRead' | 'membersChanged' }
  // From the host and its kernel.
  | { readonly kind: 'registrationChanged' }
  | { readonly kind: 'kernelRead'; readonly look: Look }
  | { readonly kind: 'repaired'; readonly repair: Repair }
  // From timers.
  | { readonly kind: 'reportOverdue' | 'checkDue' | 'savedStarted' };

export type Poster = Pick<Mailbox, 'post'>;

export class Mailbox {
  readonly #events: AgentEvent[] = [];
  #handle: ((event: AgentEvent) => void) | undefined;
  #isHandling = false;

  open(handle: (event: AgentEvent) => void): void {
    this.#handle = handle;
    this.#deliver();
  }

  /** Delivers the event at once. If a handler runs, the event waits until that has returned. */
  post(event: AgentEvent): void {
    this.#events.push(event);
    this.#deliver();
  }

  /** Resolves when the kernel has all that has changed so far. Rejects if that has failed. */
  program(isWhole = false): Promise<{ readonly bridgeGuardFault: string | undefined }> {
    return new Promise((resolve, reject) =>
      this.post({ kind: 'program', isWhole, resolve, reject }),
    );
  }

  #deliver(): void {
    if (this.#isHandling || this.#handle === undefined) return;
    this.#isHandling = true;
    try {
      for (let event; (event = this.#events.shift());) this.#handle(event);
    } finally {
      this.#isHandling = false;
    }
  }
}
