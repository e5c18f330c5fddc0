// Brings the kernel to the share, in rounds. A round takes all pushes and changes that wait, and
// `#run` has its seven steps. Repairs of drift happen between the rounds.

import type { Share } from '@skein/contracts';
import type { HostEndpoints } from './containers/host-endpoints';
import type { HostState } from './host-state';
import type { DriftCheck } from './kernel/drift-check';
import type { Look, Reconciler } from './kernel/reconciler';
import type { AgentEvent, ProgramEvent, PushEvent } from './mailbox';
import type { HeartbeatLoop } from './managers/heartbeat-loop';
import type { HostStatus } from './managers/host-status';
import type { PushGate } from './managers/push-gate';
import { losesRules } from './older/lost-rules';
import type { StatementExchange } from './peers/statement-exchange';
import type { Listener } from './ports';
import type { EndpointChange, Push } from './share/share-intake';

export interface StepsOptions extends HostState {
  readonly listeners: readonly Listener[];
  readonly reconciler: Reconciler;
  readonly drift: DriftCheck;
  readonly status: HostStatus;
  readonly pushes: PushGate;
  readonly heartbeats: HeartbeatLoop;
  readonly exchange: StatementExchange;
  readonly endpoints: HostEndpoints;
}

export class AgentSteps {
  #waiting: (PushEvent | ProgramEvent)[] = [];
  #look: Look | undefined;
  #isCheckDue = false;
  #isBusy = false;
  #isStopped = false;

  constructor(private readonly parts: StepsOptions) {}

  add(event: AgentEvent): void {
    if (event.kind === 'push' || event.kind === 'program') {
      this.#waiting.push(event);
      this.parts.drift.outdate(event.kind === 'push');
    } else if (event.kind === 'kernelRead') this.#look = event.look;
    else this.#isCheckDue = true;
    if (!this.#isBusy) void this.#work();
  }

  /** A manager counts as present when it answers, and has sent this run of the agent a share. */
  updateLink(): void {
    const { link, nats, heartbeats, committed } = this.parts;
    link.update(nats.connected && heartbeats.isAnswered && committed.revision > 0);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #work(): Promise<void> {
    const { drift, committed } = this.parts;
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
    const { committed, reconciler, status, time, logger } = this.parts;
    const pushes = events.filter((event) => event.kind === 'push');
    const others = events.filter((event) => event.kind === 'program');
    const startMs = time.monotonicMs();
    try {
      const taken = pushes.filter(({ push }) => this.#take(push));
      const isAsked = others.length > 0 && committed.isKnown && !this.#isStopped;
      const isWhole = others.some((event) => event.isWhole);
      if (isAsked || taken.length > 0) await this.#run(taken.length > 0, isWhole);
      if (taken.some(({ push }) => push.kind === 'snapshot')) {
        const { revision, share } = committed;
        const tookMs = Math.round(time.monotonicMs() - startMs);
        const facts = { revision, endpoints: share.endpoints.length, tookMs };
        logger.info(facts, 'programmed the full share');
      }
      const faults = pushes.length === 0 ? [] : status.faults.map((fault) => ({ ...fault }));
      for (const event of pushes)
        event.resolve(status.reply({ snapshotWanted: !taken.includes(event), faults }));
    } catch (thrown) {
      if (pushes.length === 0)
        logger.error({ fault: String(thrown) }, 'failed to program the share');
      for (const { reject } of pushes) reject(thrown);
    }
    for (const { resolve } of others) resolve?.({ bridgeGuardFault: reconciler.bridgeGuardFault });
  }

  #take(push: Push): boolean {
    const { committed, own, pushes, saved } = this.parts;
    // The empty share of a removed host is not the registry's, and needs no admission.
    const admits = (share: Share): boolean =>
      !losesRules(push, committed) && (pushes.isClosed || own.admits(share));
    const isTaken = committed.take(push, admits);
    if (isTaken) saved.pushed(push);
    return isTaken;
  }

  async #run(isPushed: boolean, isWhole: boolean): Promise<void> {
    const { hostId, committed, current, saved, waiters, ledger, services, time } = this.parts;
    const { listeners, endpoints, tunnel, reconciler, heartbeats, exchange } = this.parts;

    // 1. Save the committed share.
    const pushed = committed.changes();
    saved.follow(pushed);

    // 2. Add the newer uses of this host and of the others.
    const changes = current.advance(pushed);

    // 3. Answer the runtimes that wait for an address, before the kernel competes for the CPU.
    this.updateLink();
    waiters.check();
    for (const listener of listeners) listener.taken?.(changes);
    if (endpoints.attaches.shareChanged()) await new Promise<void>((goOn) => time.soon(goOn));

    // 4. Give the share to the ledgers and the listeners.
    if (ledger.follow(changes?.endpoints ?? null, isPushed))
      for (const listener of listeners) listener.restored?.();
    services.follow(changes?.services ?? null);
    for (const listener of listeners) listener.share?.(changes);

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
      await Promise.all(listeners.map(async (listener) => listener.programmed?.()));
    }

    // 7. Tell the other hosts if no manager does. Only then does the round confirm its pushes.
    exchange.programmed();
  }

  async #repair(look: Look): Promise<void> {
    const { reconciler, drift, status, mailbox } = this.parts;
    this.#look = undefined;
    try {
      for (const repair of await reconciler.repair(look)) {
        status.noteRepair(repair);
        mailbox.post({ kind: 'repaired', repair });
      }
      this.#noteProgrammed([]);
      drift.end();
    } catch (thrown) {
      drift.end(thrown);
    }
  }

  /** `changed` is null after a whole share. */
  #noteProgrammed(changed: readonly EndpointChange[] | null): void {
    const { status, tunnel, reconciler } = this.parts;
    status.noteProgrammed(changed);
    tunnel.programmed(reconciler.tunnelPlan, reconciler.hasOutdatedRows);
  }
}
