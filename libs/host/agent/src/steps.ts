// Brings the kernel to the share, in rounds. A round takes all pushes and changes that wait, and
// `#run` has its seven steps. Repairs of drift happen between the rounds.

import { SkeinError, type Share } from '@skein/contracts';
import type { HostEndpoints } from './containers/host-endpoints';
import type { HostState } from './host-state';
import type { DriftCheck } from './kernel/drift-check';
import type { Look } from './kernel/kernel-ports';
import type { Reconciler } from './kernel/reconciler';
import type { AgentEvent, ProgramEvent, PushEvent } from './mailbox';
import type { HeartbeatLoop } from './managers/heartbeat-loop';
import type { HostStatus } from './managers/host-status';
import type { PushGate } from './managers/push-gate';
import type { Part } from './part';
import type { StatementExchange } from './peers/statement-exchange';
import type { EndpointChange, Push } from './share/share-intake';

export interface StepsWorkers {
  readonly parts: readonly Part[];
  readonly reconciler: Reconciler;
  readonly drift: DriftCheck;
  readonly status: HostStatus;
  readonly pushes: PushGate;
  readonly heartbeats: HeartbeatLoop;
  readonly exchange: StatementExchange;
  readonly endpoints: HostEndpoints;
}

const repeatMs = 1_000;

export class AgentSteps {
  #waiting: (PushEvent | ProgramEvent)[] = [];
  #look: Look | undefined;
  #isCheckDue = false;
  #isBusy = false;
  #isStopped = false;
  /** A push has been taken, and no round has succeeded since. */
  #isPushed = false;
  #cancelRepeat: (() => void) | undefined;

  constructor(
    private readonly state: HostState,
    private readonly workers: StepsWorkers,
  ) {}

  add(event: AgentEvent): void {
    if (event.kind === 'push' || event.kind === 'program') {
      this.#waiting.push(event);
      this.workers.drift.outdate(event.kind === 'push');
    } else if (event.kind === 'kernelRead') this.#look = event.look;
    else this.#isCheckDue = true;
    if (!this.#isBusy) void this.#work();
  }

  /** A manager counts as present when it answers, and has sent this run of the agent a share. */
  updateLink(): void {
    const { link, messenger, committed } = this.state;
    const { heartbeats } = this.workers;
    link.update(messenger.connected && heartbeats.isAnswered && committed.revision > 0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRepeat?.();
  }

  async #work(): Promise<void> {
    const { committed } = this.state;
    const { drift } = this.workers;
    this.#isBusy = true;
    // The part that has posted the event finishes its change first.
    await Promise.resolve();
    for (;;) {
      // A look is valid only until the next round, so it comes first.
      if (this.#look !== undefined) await this.#repair(this.#look);
      else if (this.#waiting.length > 0) await this.#round(this.#waiting.splice(0));
      else if (this.#isCheckDue) {
        this.#isCheckDue = false;
        await drift.check();
      } else break;
    }
    this.#isBusy = false;
    // Before the first share the desired state is unknown, so the kernel stays as it is.
    if (committed.isKnown) drift.start();
  }

  async #round(events: readonly (PushEvent | ProgramEvent)[]): Promise<void> {
    const { committed, time, logger } = this.state;
    const { reconciler, status } = this.workers;
    const pushes = events.filter((event) => event.kind === 'push');
    const others = events.filter((event) => event.kind === 'program');
    const startMs = time.monotonicMs();
    const { programmed } = status;
    try {
      const taken = pushes.filter(({ push }) => this.#take(push));
      const isAsked = others.length > 0 && committed.isKnown && !this.#isStopped;
      const isWhole = others.some((event) => event.isWhole);
      if (isAsked || taken.length > 0) await this.#run(isWhole);
      if (taken.some(({ push }) => push.kind === 'snapshot')) {
        const { revision, share } = committed;
        const tookMs = Math.round(time.monotonicMs() - startMs);
        const facts = { revision, endpoints: share.endpoints.length, tookMs };
        logger.info(facts, 'programmed the full share');
      }
      const faults = pushes.length === 0 ? [] : status.faults.map((fault) => ({ ...fault }));
      for (const event of pushes)
        event.resolve(status.reply({ snapshotWanted: !taken.includes(event), faults }));
      for (const { resolve } of others)
        resolve?.({ bridgeGuardFault: reconciler.bridgeGuardFault });
    } catch (thrown) {
      status.programmed = programmed;
      const refusal = this.#fail(thrown);
      for (const { reject } of events) reject?.(refusal);
    }
  }

  /**
   * Invariant (P6, P10): the steps may have consumed changes that the kernel lacks. So nothing is
   * confirmed until a round has programmed the whole share.
   */
  #fail(thrown: unknown): SkeinError {
    const { mailbox, time, logger } = this.state;
    const { status } = this.workers;
    const fault = thrown instanceof Error ? thrown.stack : String(thrown);
    const failure = `The agent has failed to program the host: ${String(thrown)}`;
    if (failure !== status.failure) logger.failed('program the share', { fault }, 'error');
    status.failure = failure;
    this.#cancelRepeat?.();
    this.#cancelRepeat = time.after(repeatMs, () => mailbox.post({ kind: 'program' }));
    return new SkeinError('unavailable', failure);
  }

  #take(push: Push): boolean {
    const { committed, own, saved } = this.state;
    const { pushes } = this.workers;
    // The empty share of a removed host is not the registry's, and needs no admission.
    const admits = (share: Share): boolean => pushes.isClosed || own.admits(share);
    const isTaken = committed.take(push, admits);
    this.#isPushed ||= isTaken;
    if (isTaken) saved.pushed(push);
    return isTaken;
  }

  async #run(isWhole: boolean): Promise<void> {
    const { hostId, committed, current, saved, waiters, ledger, services, tunnel, time } =
      this.state;
    const { parts, endpoints, reconciler, heartbeats, exchange, status } = this.workers;

    // 1. Save the committed share.
    const received = committed.changes();
    const pushed = status.failure === undefined ? received : null;
    saved.follow(pushed);

    // 2. Add the newer uses of this host and of the others.
    const changes = current.advance(pushed);

    // 3. Answer the runtimes that wait for an address, before the kernel competes for the CPU.
    this.updateLink();
    waiters.check();
    if (endpoints.attaches.shareChanged()) await new Promise<void>((goOn) => time.soon(goOn));

    // 4. Give the share to the ledgers and the parts.
    if (ledger.follow(changes?.endpoints ?? null, this.#isPushed))
      this.state.mailbox.post({ kind: 'storeRestored' });
    services.follow(changes?.services ?? null);
    for (const part of parts) part.shareChanged?.(changes);

    // 5. Plan the tunnel, and program the kernel and the names.
    await tunnel.follow(committed.peers);
    reconciler.tunnelPlan = tunnel.plan;
    const isDone = changes !== null && !isWhole && (await reconciler.programChanges(changes));
    if (!isDone) await reconciler.program(current.whole);
    await saved.synced;
    this.#noteProgrammed(isDone ? changes.endpoints : null);

    // 6. Open the guards of fenced networks, unless only other hosts' endpoints have changed.
    const isOwn = ({ before, after }: EndpointChange): boolean =>
      before?.host === hostId || after?.host === hostId;
    if (!isDone || changes.endpoints.some(isOwn)) {
      await heartbeats.programmed();
      await reconciler.guard.refresh();
      await Promise.all(parts.map(async (part) => part.kernelProgrammed?.()));
    }

    // 7. Tell the other hosts if no manager does. Only then does the round confirm its pushes.
    exchange.programmed();
    status.failure = undefined;
    this.#isPushed = false;
  }

  async #repair(look: Look): Promise<void> {
    const { mailbox } = this.state;
    const { reconciler, drift, status } = this.workers;
    this.#look = undefined;
    if (status.failure !== undefined) return drift.end();
    try {
      for (const repair of await reconciler.repair(look)) {
        status.noteRepair(repair);
        mailbox.post({ kind: 'repaired', repair });
      }
      this.#noteProgrammed([]);
      drift.end();
    } catch (thrown) {
      this.#fail(thrown);
      drift.end();
    }
  }

  /** `changed` is null after a whole share. */
  #noteProgrammed(changed: readonly EndpointChange[] | null): void {
    const { tunnel } = this.state;
    const { status, reconciler } = this.workers;
    status.noteProgrammed(changed);
    tunnel.programmed(reconciler.tunnelPlan, reconciler.hasOutdatedRows);
  }
}
