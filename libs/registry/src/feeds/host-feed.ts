// Keeps the agent of one host up to date. One request is in flight, and changes made meanwhile are collected for the next one. Knows which
// state the agent has acknowledged, and from which revision on it may be behind.

import {
  hostTooOld,
  isTooOld,
  maxListedFaults,
  SkeinError,
  snapshotMark,
  type AgentFault,
} from '@skein/contracts';
import { onBehalfOf, type Logger, type OnBehalfOf } from '@skein/messaging';
import { isUntouched, mergeTouched, nothingTouched, type Touched } from '@skein/share';
import type { Time } from '@skein/basics';
import { textOf } from '@skein/problems';
import { RevisionWaiters } from '../state/revision-waiters';
import type { FreshView } from '../state/fresh-view';
import type { Program, ProgramReply, ProgramRequest } from './agent-programs';
import type { PushPacer } from './push-pacer';

export interface FeedOptions {
  readonly hostId: string;
  readonly view: Pick<FreshView, 'revision' | 'state'> & { readonly isRestored?: boolean };
  readonly program: Program;
  readonly pacer: PushPacer;
  readonly time: Pick<Time, 'after'>;
  readonly logger: Logger;
}

export interface Outcome {
  readonly acked: boolean;
  /** Everything that this host failed to program, or why the request to it failed. */
  readonly faults: readonly AgentFault[];
}

interface Sent {
  readonly request: ProgramRequest;
  readonly touched: Touched;
  /** First revision whose changes the request contains. */
  readonly since: number;
}

interface Programmed {
  readonly revision: number;
  readonly digest: string;
}

export const retryMs = { from: 100, to: 2_000 } as const;
/** Number of sent states whose digests are remembered. */
const maxSentDigests = 256;
/** Maximum number of endpoints in a request whose originating requests are looked up. */
const maxOriginLookups = 64;
/**
 * For a share with more endpoints, the feed first waits for a heartbeat, since the agent may already have the share and a snapshot is
 * expensive for it.
 */
const largeShare = 1_000;
/** Two heartbeat intervals. */
const firstHeartbeatMs = 1_000;
/** Number of consecutive heartbeats that must differ, since one may have been sent before an acknowledgement and arrive after it. */
const disagreementsNeeded = 2;

export class HostFeed {
  /** At its last answer, the agent was still ending connections that a policy forbids. */
  mayBeEnding = false;
  readonly #waiting: RevisionWaiters<Outcome>;
  readonly #pushAgain = (): void => this.#push();
  /** The state that the agent acknowledged last. Null: it needs a snapshot. */
  #base: Programmed | null = null;
  #pending: Touched = nothingTouched();
  /** First revision of the pending changes. */
  #pendingSince: number | undefined;
  #sent: Sent | undefined;
  /** The faults that the agent reported last. */
  #faults: readonly AgentFault[] = [];
  /** Why the last request to the agent failed. Cleared when one succeeds. */
  #failure: AgentFault | undefined;
  #retryMs: number = retryMs.from;
  #cancelRetry: (() => void) | undefined;
  #disagreements = 0;
  #stopped = false;
  /** Digests of the states that the agent was sent or had, by revision. */
  readonly #knownDigests = new Map<number, string>();
  /** Digest of the share when this feed began. An agent with this share needs only the changes since. Undefined later. */
  #firstDigest: string | undefined;
  /** True while waiting for the agent's first heartbeat. */
  #awaitsHeartbeat: boolean;

  constructor(private readonly options: FeedOptions) {
    this.#waiting = new RevisionWaiters(options.time);
    const { hostId, view } = options;
    this.#firstDigest = view.state.digestOf(hostId);
    this.#awaitsHeartbeat = endpointsSeenBy(hostId, view.state) > largeShare;
  }

  /** All changes of the share up to this revision have been programmed. 0 while the agent's state is unknown. */
  get acked(): number {
    if (this.#base === null) return 0;
    const since = this.#sent?.since ?? this.#pendingSince;
    return since === undefined ? this.options.view.revision : since - 1;
  }

  /** The revision that the agent has acknowledged last. */
  get programmed(): number {
    return this.#base?.revision ?? 0;
  }

  /** Whether the agent's state is known, and no heartbeat has contradicted it. */
  get agrees(): boolean {
    return this.#base !== null && this.#disagreements === 0;
  }

  /** The faults that the agent reported last, and why the last request to it failed. */
  get faults(): readonly AgentFault[] {
    if (this.#isTooOld) {
      const { code, message } = hostTooOld(this.options.hostId);
      return [{ code, message }];
    }
    return this.#failure === undefined ? this.#faults : [this.#failure, ...this.#faults];
  }

  touch(touched: Touched, since: number): void {
    mergeTouched(this.#pending, touched);
    this.#pendingSince ??= since;
    this.#push();
  }

  /** Whether this state was sent or confirmed since the feed began, which is when the host came up or this replica became active. */
  isKnownState({ revision, digest }: Programmed): boolean {
    return this.#knownDigests.get(revision) === digest;
  }

  /** Starts without waiting for a heartbeat. The first request is a snapshot. */
  begin(): void {
    this.#stopAwaiting();
    this.#push();
  }

  /** Sends a snapshot immediately, because the agent has restarted or lost its state. */
  resync(): void {
    this.#base = null;
    this.#firstDigest = undefined;
    this.#awaitsHeartbeat = false;
    this.#disagreements = 0;
    this.#retryMs = retryMs.from;
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
    // The answer to the request in flight no longer counts, and may never arrive.
    this.#restorePending();
    this.#push();
  }

  /** Handles the state in a heartbeat. If it contradicts the acknowledged one, the agent gets a snapshot. */
  heartbeat(programmed: Programmed, faults: readonly AgentFault[] = []): void {
    if (this.#sent !== undefined) return;
    this.#stopAwaiting();
    if (this.#base === null) {
      const { hostId, view } = this.options;
      const isCurrent = programmed.digest === view.state.digestOf(hostId);
      const isUnchangedSinceStart = programmed.digest === this.#firstDigest;
      // A heartbeat may omit some faults, but an answer does not.
      const isKnown = programmed.revision > 0 && faults.length < maxListedFaults;
      if (isKnown && (isCurrent || isUnchangedSinceStart)) {
        this.#faults = faults;
        if (isCurrent) {
          // The agent has everything, so nothing is pending.
          this.#pending = nothingTouched();
          this.#pendingSince = undefined;
        }
        this.#accept(programmed);
      } else this.#push();
      return;
    }
    const { revision, digest } = this.#base;
    const agrees = programmed.revision === revision && programmed.digest === digest;
    this.#disagreements = agrees ? 0 : this.#disagreements + 1;
    if (agrees && faults.length < maxListedFaults) this.#faults = faults;
    if (this.#disagreements < disagreementsNeeded) return;
    const facts = { host: this.options.hostId, programmed: programmed.revision, acked: revision };
    this.options.logger.warn(facts, 'the state of the agent differs from what it acknowledged');
    this.resync();
  }

  /** Resolves when the agent has `revision`, or with `acked: false` after `timeoutMs` or when the feed stops. */
  waitFor(revision: number, timeoutMs: number): Promise<Outcome> {
    // A stopped feed gets no changes, so its acknowledgements say nothing about later revisions.
    if (this.#stopped) return Promise.resolve(this.#outcome(false));
    if (this.acked >= revision) return Promise.resolve(this.#outcome(true));
    return this.#waiting.wait(revision, timeoutMs, () => this.#outcome(false));
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    this.#waiting.resolve(Infinity, this.#outcome(false));
  }

  /** Such a host has registered at a registry of the previous release. */
  get #isTooOld(): boolean {
    const host = this.options.view.state.host(this.options.hostId);
    return host !== undefined && isTooOld(host);
  }

  #outcome(acked: boolean): Outcome {
    return { acked, faults: this.faults };
  }

  #push(): void {
    if (this.#sent !== undefined || this.#cancelRetry !== undefined || this.#stopped) return;
    // The share may lack running containers (P4).
    if (this.options.view.isRestored === true) return;
    if (this.#base !== null && isUntouched(this.#pending)) return;
    if (this.#isTooOld) return;
    if (this.#awaitsHeartbeat) {
      this.#cancelRetry = this.options.time.after(firstHeartbeatMs, () => this.begin());
      return;
    }
    if (!this.options.pacer.admits(this.#pushAgain)) return;
    const request = this.#request();
    this.options.pacer.count(request);
    const since = this.#pendingSince ?? request.revision;
    this.#sent = { request, touched: this.#pending, since };
    this.#pending = nothingTouched();
    this.#pendingSince = undefined;
    this.#rememberDigest(request);
    this.options.program(this.options.hostId, request, this.#originsOf(request)).then(
      (reply) => this.#replied(request, reply),
      (thrown: unknown) => this.#failed(request, SkeinError.from(thrown)),
    );
  }

  #stopAwaiting(): void {
    if (!this.#awaitsHeartbeat) return;
    this.#awaitsHeartbeat = false;
    this.#cancelRetry?.();
    this.#cancelRetry = undefined;
  }

  #request(): ProgramRequest {
    const { hostId, view } = this.options;
    const { revision, state } = view;
    const digest = state.digestOf(hostId);
    if (this.#base === null) {
      return { kind: 'snapshot', revision, digest, share: state.shareOf(hostId), ...snapshotMark };
    }
    const delta = state.deltaOf(hostId, this.#pending);
    return { kind: 'delta', base: this.#base.revision, revision, digest, delta };
  }

  /** The requests that created the endpoints in this request. For removed endpoints they are unknown. */
  #originsOf(request: ProgramRequest): OnBehalfOf {
    if (request.kind === 'snapshot') return {};
    const { state } = this.options.view;
    const put = request.delta.put.endpoints.slice(0, maxOriginLookups);
    return onBehalfOf(put.map(({ id }) => state.endpoint(id)?.created.request));
  }

  #replied(request: ProgramRequest, reply: ProgramReply): void {
    if (this.#stopped || this.#sent?.request !== request) return;
    if (!this.#isOfKnownBoot(reply)) {
      this.#restorePending();
      this.#base = null;
      this.#retryLater();
      return;
    }
    const { revision, digest } = request;
    if (reply.programmed === revision && reply.digest === digest) {
      this.#faults = reply.faults;
      this.mayBeEnding = reply.isEnding === true;
      this.#sent = undefined;
      this.#accept({ revision, digest });
      return;
    }
    this.#restorePending();
    this.#base = null;
    if (request.kind === 'delta') {
      this.#push();
      return;
    }
    const { hostId, logger } = this.options;
    const facts = { host: hostId, revision, digest, programmed: reply.programmed };
    logger.error({ ...facts, theirs: reply.digest }, 'the agent rejected a snapshot');
    this.#retryLater();
  }

  /**
   * False after a reboot until the host has registered again. Until then, its acknowledgements do not count, because its endpoints will be
   * released.
   */
  #isOfKnownBoot({ bootId }: ProgramReply): boolean {
    const { hostId, view } = this.options;
    const known = view.state.host(hostId);
    return known === undefined || known.bootId === bootId;
  }

  #rememberDigest({ revision, digest }: Programmed): void {
    this.#knownDigests.delete(revision);
    this.#knownDigests.set(revision, digest);
    const [oldest] = this.#knownDigests.keys();
    if (this.#knownDigests.size > maxSentDigests && oldest !== undefined)
      this.#knownDigests.delete(oldest);
  }

  #accept(programmed: Programmed): void {
    this.#base = programmed;
    this.#firstDigest = undefined;
    this.#failure = undefined;
    this.#rememberDigest(programmed);
    this.#retryMs = retryMs.from;
    this.#disagreements = 0;
    this.#waiting.resolve(this.acked, this.#outcome(true));
    this.#push();
  }

  #failed(request: ProgramRequest, { code, message, retryable }: SkeinError): void {
    if (this.#stopped || this.#sent?.request !== request) return;
    const { hostId, logger } = this.options;
    const facts = { host: hostId, code, error: message };
    const isSilent = code === 'unavailable' || code === 'deadline_exceeded';
    this.#failure = { code, message: isSilent ? textOf('host_not_following', {}) : message };
    if (retryable) logger.debug(facts, 'the agent did not answer');
    else logger.failed('send the state to the agent', facts);
    this.#restorePending();
    this.#retryLater();
  }

  /** Makes the changes in flight pending again. Deltas contain the current values, so they can be sent twice. */
  #restorePending(): void {
    if (this.#sent === undefined) return;
    const { touched, since } = this.#sent;
    this.#sent = undefined;
    mergeTouched(this.#pending, touched);
    this.#pendingSince = since;
  }

  #retryLater(): void {
    this.#cancelRetry = this.options.time.after(this.#retryMs, () => {
      this.#cancelRetry = undefined;
      this.#push();
    });
    this.#retryMs = Math.min(this.#retryMs * 2, retryMs.to);
  }
}

function endpointsSeenBy(hostId: string, state: FreshView['state']): number {
  let count = 0;
  for (const networkId of state.networksOf(hostId)) count += state.endpointsOf(networkId).size;
  return count;
}
