// Schedules all work on the kernel, one task at a time: programming pushed shares, several together if they wait, and
// the regular check for drift. Counts and reports repairs.

import {
  maxListedFaults,
  SkeinError,
  type AgentFault,
  type ReplyOf,
  type programContract,
  type Share,
  type ShareEndpoint,
} from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { digestOf } from '@skein/share';
import { atMost, type Time } from '@skein/basics';
import { CurrentShare, type HostShare } from './share/current-share';
import { LastAttach } from './kernel/last-attach';
import { LookBudget } from './kernel/look-budget';
import type { Dropped, Reconciler } from './kernel/reconciler';
import type { Repair } from './kernel/repairs';
import type { SavedState } from './saved/saved-state';
import {
  PushParts,
  ShareIntake,
  type EndpointChange,
  type ProgramRequest,
  type Push,
  type ShareChanges,
} from './share/share-intake';
import type { Tunnel } from './tunnel/tunnel';

export type ProgramReply = ReplyOf<typeof programContract>;

export interface ProgrammerOptions {
  readonly hostId: string;
  readonly bootId: string;
  readonly reconcileMs: number;
  readonly reconciler: Reconciler;
  /** Default: the committed share without corrections. */
  readonly current?: CurrentShare | undefined;
  readonly saved?: Pick<SavedState, 'pushed' | 'synced'> | undefined;
  /** Whether a whole share may be taken now. If not, the registry sends it again. */
  readonly admits?: ((share: Share) => boolean) | undefined;
  readonly tunnel?: Pick<Tunnel, 'follow' | 'plan' | 'programmed'> | undefined;
  readonly time: Time;
  readonly onRepair: (repair: Repair) => void;
  /**
   * A share has arrived and will be programmed. Returns true if a request is answered because of it; then the answer
   * is sent first.
   */
  readonly onTaken?: ((changes: ShareChanges | null) => boolean) | undefined;
  /**
   * Called before a share is programmed. `changes` is null if not only endpoints and services have changed. `isPushed`: not only
   * corrections have.
   */
  readonly onShare?: ((changes: ShareChanges | null, isPushed: boolean) => void) | undefined;
  /** Awaited before a push is answered, so that guards are open for the share's new endpoints. */
  readonly onProgrammed?: (() => Promise<void>) | undefined;
  /** Called last, after any change of the share has been programmed. */
  readonly onDone?: (() => void) | undefined;
  /** Faults that concern the whole host, in addition to those of its kernel. */
  readonly hostFaults?: (() => readonly AgentFault[]) | undefined;
  /** Guards were created again. */
  readonly onGuardRepaired?: (() => Promise<void>) | undefined;
  readonly logger: Logger;
}

interface Waiting {
  readonly push: Push;
  readonly resolve: (reply: ProgramReply) => void;
  readonly reject: (thrown: unknown) => void;
}

/** The maximum number of faults in a reply, which must fit into one message. */
const maxFaults = 2_000;

/** After this many checks whose result could not be used, pushes wait for the next one if it is short. */
const maxDiscardedLooks = 3;
const shortLookMs = 50;
/** A push this recent is probably followed by another, which would outdate a check. So that check is not even made. */
const recentPushMs = 500;

/** The first push usually arrives just before the answer to the registration, and waits this long for it. */
const registrationWaitMs = 500;

export class Programmer {
  readonly #options: ProgrammerOptions;
  readonly #intake: ShareIntake;
  readonly #current: CurrentShare;
  readonly #parts = new PushParts();
  readonly #budget = new LookBudget();
  readonly #lastAttach: LastAttach;
  readonly #repairs: Record<string, number> = {};
  #waiting: Waiting[] = [];
  /** Calls of `refresh` that wait for the next round. */
  #refreshing: (() => void)[] = [];
  /** The lost hosts have changed, or the ports were closed, and that is not programmed yet. */
  #isWholeDue = false;
  /** The plan of the tunnel has changed, and that is not programmed yet. */
  #isPlanDue = false;
  /** True while the kernel is being changed. */
  #isBusy = false;
  #isLooking = false;
  /** The check became due while the kernel was being changed. */
  #isLookDue = false;
  #pushes = 0;
  #pushedAt = -Infinity;
  /** Checks in a row whose result was outdated by a push. */
  #discarded = 0;
  /** How long the last reading of the kernel took. */
  #lookMs = 0;
  /** The differences that the last check has found, if it was outdated. */
  #suspects: ReadonlySet<string> = new Set();
  /** Two outdated checks in a row have found the same difference, so it is probably drift. */
  #isDriftLikely = false;
  #cancelLook: (() => void) | undefined;
  /** Why this host takes no pushes. */
  #refusal: Error | undefined;
  #isStopped = false;
  #programmed = { revision: 0, digest: '' };
  /** Undefined until this process has registered. */
  #minRevision: number | undefined;
  readonly #awaitingRegistration = new Set<() => void>();

  constructor(options: ProgrammerOptions) {
    this.#options = options;
    this.#current = options.current ?? new CurrentShare(new ShareIntake());
    this.#intake = this.#current.committed;
    this.#lastAttach = new LastAttach(options.hostId, this.#current);
  }

  /** Revision and digest of the share that was last programmed. */
  get programmed(): { readonly revision: number; readonly digest: string } {
    return this.#programmed;
  }

  /** Everything in the share that could not be programmed. Faults with a wider effect come first. */
  get faults(): readonly AgentFault[] {
    const { hostFaults, reconciler } = this.#options;
    const ofHost = [...(hostFaults?.() ?? []), ...this.#lastAttach.faults];
    return [...ofHost, ...reconciler.faults].slice(0, maxFaults);
  }

  /** The faults in a heartbeat, if there are any. */
  get listedFaults(): { faults?: AgentFault[] } {
    const faults = this.faults.slice(0, maxListedFaults);
    return faults.length === 0 ? {} : { faults };
  }

  /** Number of changes since the start because the kernel state had drifted, by kind. */
  get repairs(): Readonly<Record<string, number>> {
    return { ...this.#repairs };
  }

  /** Dropped frames. The numbers may be a few checks old. */
  get dropped(): Dropped {
    return this.#options.reconciler.dropped;
  }

  get share(): Share {
    return this.#current.share;
  }

  /** An endpoint of the share, programmed or not. */
  endpoint(id: string): ShareEndpoint | undefined {
    return this.#current.endpoint(id);
  }

  /**
   * Accepts pushes from this revision on. Invariant (P4): after a restart the agent does not know which revision its kernel has, and an
   * older snapshot, from a replaced registry or delayed on its way, would unplug running containers.
   */
  registered(minRevision = 0): void {
    this.#minRevision = Math.max(this.#minRevision ?? 0, minRevision);
    this.#refusal = undefined;
    for (const resume of this.#awaitingRegistration) resume();
  }

  /** A part of a push is answered at once. The last part is answered when the whole push is programmed. */
  program(request: ProgramRequest): Promise<ProgramReply> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    if (this.#minRevision === undefined) return this.#programWhenRegistered(request);
    const push = request.revision < this.#minRevision ? null : this.#parts.take(request);
    if (push === null) return Promise.resolve(this.#reply({ snapshotWanted: true }));
    if (typeof push === 'number') return Promise.resolve(this.#reply({ partsHeld: push }));
    return this.#enqueue(push);
  }

  /** Refuses pushes until the host has registered again. The kernel stays as it is. */
  refusePushes(refusal: Error): void {
    this.#refusal = refusal;
  }

  /** Removes everything: this host no longer has endpoints. Pushes are refused until it has registered again. */
  async withdraw(dismissal: Error): Promise<void> {
    this.refusePushes(dismissal);
    const share: Share = { hosts: [], networks: [], endpoints: [] };
    const { revision } = this.#intake;
    await this.#enqueue({ kind: 'snapshot', revision, digest: digestOf(share), share });
  }

  /** Programs what has changed without a push: the saved share, or its corrections. Resolves when that is done. Never rejects. */
  refresh(): Promise<void> {
    if (this.#isStopped || !this.#intake.isKnown) return Promise.resolve();
    return new Promise((resolve) => {
      this.#refreshing.push(resolve);
      this.#pushes += 1;
      // The work starts in a microtask, so that the caller finishes its change first.
      void Promise.resolve().then(() => this.#work());
    });
  }

  /** Takes the backends of these hosts out of the balancer, and puts all others back. */
  avoid(lostHosts: ReadonlySet<string>): void {
    this.#options.reconciler.lostHosts = lostHosts;
    if (this.#isStopped || !this.#intake.isKnown) return;
    this.#isWholeDue = true;
    this.#pushes += 1;
    void this.#work();
  }

  /** Refuses new connections to this host's published ports, so that a load balancer turns to other hosts. Open ones go on. */
  closePorts(): Promise<void> {
    this.#options.reconciler.arePortsClosed = true;
    return this.followSettings();
  }

  /** Programs the whole share again, with the present settings of the host. */
  followSettings(): Promise<void> {
    this.#isWholeDue = this.#intake.isKnown;
    return this.refresh();
  }

  /** Programs the new plan of the tunnel. */
  replan(): void {
    if (this.#isStopped || !this.#intake.isKnown) return;
    this.#isPlanDue = true;
    this.#pushes += 1;
    void this.#work();
  }

  /** Stops the checks for drift, and leaves the kernel as it is. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelLook?.();
  }

  async #programWhenRegistered(request: ProgramRequest): Promise<ProgramReply> {
    let resume = (): void => undefined;
    const registration = new Promise<void>((resolve) => (resume = resolve));
    this.#awaitingRegistration.add(resume);
    await atMost(this.#options.time, registrationWaitMs, registration);
    this.#awaitingRegistration.delete(resume);
    if (this.#minRevision !== undefined) return this.program(request);
    throw new SkeinError('unavailable', 'The agent has not registered yet');
  }

  #enqueue(push: Push): Promise<ProgramReply> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ push, resolve, reject });
      this.#pushes += 1;
      this.#pushedAt = this.#options.time.monotonicMs();
      void this.#work();
    });
  }

  get #hasWork(): boolean {
    return (
      this.#waiting.length + this.#refreshing.length > 0 || this.#isWholeDue || this.#isPlanDue
    );
  }

  async #work(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    while (this.#hasWork) {
      if (this.#isPlanDue) await this.#programPlan();
      if (this.#isWholeDue) await this.#programWhole();
      const [batch, refreshing] = [this.#waiting, this.#refreshing];
      [this.#waiting, this.#refreshing] = [[], []];
      await this.#programBatch(batch, refreshing.length > 0);
      for (const resolve of refreshing) resolve();
    }
    this.#isBusy = false;
    // Invariant (P2): pushes must not postpone the check, or drift would stay as long as they continue.
    if (this.#isLookDue) void this.#lookForDrift();
    else if (this.#cancelLook === undefined) this.#schedule(this.#options.reconcileMs);
  }

  async #programPlan(): Promise<void> {
    const { reconciler, tunnel, logger } = this.#options;
    this.#isPlanDue = false;
    reconciler.tunnelPlan = tunnel?.plan;
    try {
      if (!(await reconciler.programTunnel())) await reconciler.program(this.#wholeShare);
      tunnel?.programmed(reconciler.tunnelPlan);
    } catch (thrown) {
      logger.error({ fault: String(thrown) }, 'failed to program the tunnel');
    }
  }

  async #programWhole(): Promise<void> {
    const { reconciler, logger } = this.#options;
    this.#isWholeDue = false;
    await reconciler.program(this.#wholeShare).catch((thrown: unknown) => {
      logger.error({ fault: String(thrown) }, 'failed to program the share');
    });
  }

  get #wholeShare(): HostShare {
    return { ...this.#current.share, members: this.#current.members };
  }

  #take(push: Push): boolean {
    // The empty share of a removed host is not the registry's, and needs no admission.
    const admits = this.#refusal === undefined ? this.#options.admits : undefined;
    const isTaken = this.#intake.take(push, admits);
    if (isTaken) this.#options.saved?.pushed(push);
    return isTaken;
  }

  async #programBatch(batch: readonly Waiting[], isRefreshDue: boolean): Promise<void> {
    const startedAt = this.#options.time.monotonicMs();
    try {
      const taken = batch.map(({ push }) => this.#take(push));
      if (isRefreshDue || taken.includes(true)) {
        await this.#programTaken(taken.includes(true));
        this.#options.onDone?.();
      }
      const faults = this.faults.map((fault) => ({ ...fault }));
      if (batch.some(({ push }, index) => push.kind === 'snapshot' && taken[index] === true)) {
        const tookMs = Math.round(this.#options.time.monotonicMs() - startedAt);
        const { revision, share } = this.#intake;
        const facts = { revision, endpoints: share.endpoints.length, tookMs };
        this.#options.logger.info(facts, 'programmed the full share');
      }
      batch.forEach(({ resolve }, index) => {
        resolve(this.#reply({ snapshotWanted: taken[index] === false, faults }));
      });
    } catch (thrown) {
      if (batch.length === 0)
        this.#options.logger.error({ fault: String(thrown) }, 'failed to program the share');
      for (const { reject } of batch) reject(thrown);
    }
  }

  #reply(more: Partial<ProgramReply>): ProgramReply {
    const { hostId: host, bootId } = this.#options;
    const { revision: programmed, digest } = this.#programmed;
    const ending = this.#options.reconciler.forbidden.isEnding && { isEnding: true };
    const state = { host, bootId, programmed, digest, ...ending };
    return { ...state, snapshotWanted: false, faults: [], ...more };
  }

  /** If only endpoints on other hosts have changed, guards need no update. */
  async #programTaken(isPushed: boolean): Promise<void> {
    const { reconciler, onTaken, onShare, onProgrammed, hostId, tunnel, saved, time } =
      this.#options;
    const changes = this.#current.advance();
    // Programming the kernel would compete for CPU time with the client that was just answered.
    if (onTaken?.(changes) === true) await new Promise<void>((goOn) => time.soon(goOn));
    onShare?.(changes, isPushed);
    if (tunnel !== undefined) await tunnel.follow(this.#intake.peers);
    reconciler.tunnelPlan = tunnel?.plan;
    if (changes !== null && (await reconciler.programChanges(changes))) {
      await saved?.synced;
      this.#noteProgrammed(changes.endpoints);
      if (
        changes.endpoints.some(
          ({ before, after }) => before?.host === hostId || after?.host === hostId,
        )
      )
        await onProgrammed?.();
      return;
    }
    await reconciler.program(this.#wholeShare);
    await saved?.synced;
    this.#noteProgrammed(null);
    await onProgrammed?.();
  }

  /** `changed` is null after a whole share. */
  #noteProgrammed(changed: readonly EndpointChange[] | null): void {
    this.#lastAttach.follow(changed, this.#options.reconciler.faults);
    const { revision, digest } = this.#intake;
    // The registry has not sent a saved share, and must not take it for one of its own.
    if (revision > 0) this.#programmed = { revision, digest };
    this.#options.tunnel?.programmed(this.#options.reconciler.tunnelPlan);
  }

  #schedule(afterMs: number): void {
    // Before the first share the desired state is unknown, so the kernel stays as it is.
    if (this.#isStopped || this.#isLooking || !this.#intake.isKnown) return;
    this.#cancelLook?.();
    const { time, reconcileMs } = this.#options;
    const look = (): void => {
      this.#cancelLook = undefined;
      void this.#lookForDrift();
    };
    this.#cancelLook = time.after(afterMs, look, afterMs === reconcileMs);
  }

  async #lookForDrift(): Promise<void> {
    const { reconcileMs, time, logger } = this.#options;
    this.#isLookDue = this.#isBusy;
    if (this.#isBusy || this.#isLooking || this.#isStopped) return;
    const startMs = time.monotonicMs();
    this.#isLooking = true;
    try {
      await this.#lookAndRepair();
    } catch (thrown) {
      const fault = thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown);
      logger.error({ fault }, 'check for drift failed');
    }
    this.#isLooking = false;
    const { share } = this.#intake;
    const pauseMs = this.#budget.spend({ startMs, endMs: time.monotonicMs(), share });
    this.#schedule(Math.max(reconcileMs, this.#isDriftLikely ? 0 : pauseMs));
  }

  /**
   * Does not delay pushes that arrive while the kernel is read: the result then repairs nothing. While pushes go on, they
   * wait now and then for a short check, and for a long one only if there is drift to repair.
   */
  async #lookAndRepair(): Promise<void> {
    const { reconciler, onRepair, time } = this.#options;
    const pushes = this.#pushes;
    const startMs = time.monotonicMs();
    const isOverdue = this.#discarded >= maxDiscardedLooks;
    let isOwner = this.#isDriftLikely || (isOverdue && this.#lookMs <= shortLookMs);
    this.#isDriftLikely = false;
    if (isOwner) this.#isBusy = true;
    else if (!isOverdue && startMs - this.#pushedAt < recentPushMs) {
      this.#discarded += 1;
      return;
    }
    try {
      const look = await reconciler.look();
      const isStale = !isOwner && (this.#isBusy || pushes !== this.#pushes);
      this.#discarded = isStale ? this.#discarded + 1 : 0;
      if (look === null) return;
      this.#lookMs = time.monotonicMs() - startMs;
      const suspects = isStale ? reconciler.suspectsIn(look) : new Set<string>();
      this.#isDriftLikely = [...suspects].some((key) => this.#suspects.has(key));
      this.#suspects = suspects;
      if (isStale) return;
      isOwner = true;
      this.#isBusy = true;
      for (const repair of await reconciler.repair(look)) {
        this.#repairs[repair.kind] = (this.#repairs[repair.kind] ?? 0) + repair.count;
        onRepair(repair);
        if (repair.kind === 'guard') await this.#options.onGuardRepaired?.();
      }
      this.#noteProgrammed([]);
    } finally {
      if (isOwner) {
        this.#isBusy = false;
        if (this.#hasWork) void this.#work();
      }
    }
  }
}
