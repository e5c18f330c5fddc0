// Decides which pushes of the registry reach the mailbox, and joins those that were split.

import { Waiters } from '@skein/basics';
import { managersTooOld, SkeinError, type Share } from '@skein/contracts';
import { digestOf, lacksSnapshotMarks } from '@skein/share';
import type { Needs } from '../needs';
import { PushChunks } from '../share/share-intake';
import type { ProgramReply, ProgramRequest, Push } from '../share/share-intake';
import type { HostStatus } from './host-status';

export interface PushGateOptions extends Needs<'committed' | 'mailbox' | 'time'> {
  readonly status: HostStatus;
}

/** The first push usually arrives just before the answer to the registration. */
const registrationWaitMs = 500;

export class PushGate {
  readonly #chunks = new PushChunks();
  readonly #waiters: Waiters;
  #isRegistered = false;
  #minRevision = 0;
  #refusal: Error | undefined;

  constructor(private readonly options: PushGateOptions) {
    this.#waiters = new Waiters(options.time);
  }

  get isClosed(): boolean {
    return this.#refusal !== undefined;
  }

  /**
   * Accepts pushes from this revision on. Invariant (P4): after a restart the agent does not know
   * which revision its kernel has, and an older snapshot would unplug running containers.
   */
  open(minRevision = 0): void {
    this.#isRegistered = true;
    this.#minRevision = Math.max(this.#minRevision, minRevision);
    this.#refusal = undefined;
    this.#waiters.check();
  }

  /** Refuses pushes until the host has registered again. The kernel stays as it is. */
  close(refusal: Error): void {
    this.#refusal = refusal;
  }

  /** Closes the gate, and removes everything: this host no longer has endpoints. */
  async withdraw(dismissal: Error): Promise<void> {
    this.close(dismissal);
    const share: Share = { hosts: [], networks: [], endpoints: [] };
    const { revision } = this.options.committed;
    await this.#post({ kind: 'snapshot', revision, digest: digestOf(share), share });
  }

  /** Answers a chunk of a push at once, and the last chunk when the whole push is programmed. */
  async program(request: ProgramRequest): Promise<ProgramReply> {
    const { status } = this.options;
    if (!this.#isRegistered && !this.isClosed)
      await this.#waiters.until(() => this.#isRegistered, registrationWaitMs);
    if (this.#refusal !== undefined) throw this.#refusal;
    if (!this.#isRegistered)
      throw new SkeinError('unavailable', 'The agent has not registered yet');
    // A registry that has just taken over may push before a heartbeat has asked for its version.
    if (lacksSnapshotMarks(request)) throw managersTooOld();
    const push = request.revision < this.#minRevision ? null : this.#chunks.take(request);
    if (push === null) return status.reply({ snapshotWanted: true });
    return typeof push === 'number' ? status.reply({ partsHeld: push }) : this.#post(push);
  }

  #post(push: Push): Promise<ProgramReply> {
    const { mailbox } = this.options;
    return new Promise((resolve, reject) => mailbox.post({ kind: 'push', push, resolve, reject }));
  }
}
