// Registers this host at the registry, repeating until it succeeds, and then sends heartbeats with the programmed
// revision and the state of other hosts as its gossip sees them. Registers again when the registry asks for it.
// The registry may let the host be quiet for a while. It then sends only heartbeats that have news.

import type { Logger, Messenger } from '@skein/messaging';
import {
  asksForRetry,
  heartbeatContract,
  hostProtocolVersion as protocolVersion,
  isTooOld,
  managersTooOld,
  pauseMs,
  registerHostContract,
  SkeinError,
  withRetry,
  type RequestOf,
} from '@skein/contracts';
import { elapsed, type Time } from '@skein/basics';
import type { AgentEvent, Poster } from '../mailbox';

export type Registration = RequestOf<typeof registerHostContract>;
export type Heartbeat = RequestOf<typeof heartbeatContract>;

export interface HeartbeatLoopOptions {
  readonly messenger: Pick<Messenger, 'request'>;
  readonly logger: Logger;
  readonly mailbox: Poster;
  readonly time: Pick<Time, 'after' | 'monotonicMs' | 'wallMs'>;
  readonly registration: () => Registration;
  readonly heartbeat: () => Heartbeat;
  /** Whether a network of this host is fenced, so that its lease must not end. */
  readonly needsLease?: (() => boolean) | undefined;
}

export const heartbeatMs = 500;
/** How often a quiet host looks for news. It shares the tick of the host's other checks. */
const quietLookMs = 1_000;
const registrationPauses = { from: 200, to: 3_000 };
const registrationTimeoutMs = 3_000;
/** Short, so that a registry that does not respond can't make the lease expire before its successor renews it. */
const heartbeatTimeoutMs = 1_000;
/** How long a stopping agent tries to tell the registry, which may be stopping too. */
const stopNoticeMs = 1_000;
/** Interval for asking whether an operator has admitted this host again. */
const dismissedRetryMs = 5_000;

export class HeartbeatLoop {
  /** Cancels the timer of the next request. Undefined while a request is in flight. */
  #cancel: (() => void) | undefined;
  #isStopped = false;
  #isRegistered = false;
  /** The registration data has changed since it was last sent. */
  #isOutdated = false;
  #wasDismissed = false;
  #isRestored = false;
  /** Number of failed attempts in a row. */
  #failures = 0;
  #lastFailure = 'not registered yet';
  #lastCode: string | undefined;
  #isDrained = false;
  /** The boot id that the registry has for this host instead of the current one. */
  #replaces: string | undefined;
  /** Set while the host is quiet. Any change of `news`, its last report, ends that. */
  #quiet: { readonly untilMs: number; readonly news: string } | undefined;
  /** A heartbeat was asked for while one was on its way, so the host must not become quiet. */
  #isCalled = false;
  /** The next look of a quiet host has been brought forward. */
  #expectsNews = false;
  #beating: Promise<void> = Promise.resolve();

  constructor(private readonly options: HeartbeatLoopOptions) {}

  /** Why this host is not registered, or why its heartbeats fail. A single lost heartbeat is not reported. */
  get trouble(): string | undefined {
    return this.#isRegistered && this.#failures < 2 ? undefined : this.#lastFailure;
  }

  /** The code of the error behind `trouble`, if there is one. */
  get troubleCode(): string | undefined {
    return this.trouble === undefined ? undefined : this.#lastCode;
  }

  /** Whether this host is drained, according to the registry's last answer. */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** Whether the last heartbeat was answered by a registry that takes reports and sends shares. */
  get isAnswered(): boolean {
    return this.#isRegistered && this.#failures === 0 && !this.#isRestored;
  }

  /** The registry keeps this host down because it is flapping. */
  get isHeldBack(): boolean {
    return this.#lastCode === 'host_held_back';
  }

  /** The registry answers, but waits for other hosts after a restore. */
  get awaitsRestore(): boolean {
    return this.#isRestored && this.trouble === undefined;
  }

  start(): void {
    this.#after(0);
  }

  /** The registration data has changed: registers again instead of the next heartbeat. */
  renew(): void {
    this.#isOutdated = true;
    this.#isRegistered = false;
  }

  /** If this host is quiet, it sends a heartbeat now. Resolves when that is answered or has failed. */
  beatNow(): Promise<void> {
    this.#isCalled = true;
    if (this.#quiet !== undefined && this.#cancel !== undefined && !this.#isStopped) {
      this.#cancel();
      this.#beating = this.#beat();
    }
    return this.#beating;
  }

  /** Gossip has news. A quiet host reports it as soon as any other host would. */
  expectNews(): void {
    if (this.#quiet === undefined || this.#cancel === undefined || this.#expectsNews) return;
    this.#expectsNews = true;
    this.#cancel();
    this.#after(heartbeatMs);
  }

  /** Invariant (P6): a quiet host gets a lease before it confirms its first fenced endpoint. */
  async programmed(): Promise<void> {
    if (this.#quiet !== undefined && this.options.needsLease?.() === true) await this.beatNow();
  }

  /** NATS is connected again: a call may have been missed, and a registration that waits for its next attempt is sent now. */
  reconnected(): void {
    void this.beatNow();
    if (this.#isRegistered || this.#wasDismissed || this.#cancel === undefined) return;
    this.#cancel();
    this.#after(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** Stops, and asks the registry to keep this host up while the agent restarts. Never rejects. */
  async announceStop(): Promise<void> {
    const { messenger, heartbeat, time, logger } = this.options;
    this.stop();
    if (!this.#isRegistered) return;
    const endMs = time.monotonicMs() + stopNoticeMs;
    const remainingMs = (): number => Math.ceil(endMs - time.monotonicMs());
    const last = { ...heartbeat(), protocolVersion, isStopping: true as const };
    await withRetry(
      () => messenger.request(heartbeatContract, last, { timeoutMs: remainingMs() }),
      {
        mayRepeat: asksForRetry,
        pause: (ms) => elapsed(time, ms),
        remainingMs,
      },
    ).catch((thrown: unknown) => {
      logger.info({ fault: String(thrown) }, 'failed to tell the registry that the agent stops');
    });
  }

  #after(delayMs: number): void {
    if (this.#isStopped) return;
    const beat = (): void => void (this.#beating = this.#beat());
    this.#cancel = this.options.time.after(delayMs, beat, this.#quiet !== undefined && delayMs > 0);
  }

  #post(event: AgentEvent): void {
    if (!this.#isStopped) this.options.mailbox.post(event);
  }

  async #beat(): Promise<void> {
    this.#post({ kind: 'heartbeatEnded', isAnswered: await this.#tryBeat() });
  }

  /** Returns whether the registry has accepted a request, dismissed the host, or expects none. */
  async #tryBeat(): Promise<boolean> {
    this.#cancel = undefined;
    this.#expectsNews = false;
    try {
      if (this.#isRegistered) await this.#heartbeat();
      else await this.#register();
      this.#failures = 0;
      this.#lastCode = undefined;
      this.#lastFailure = 'registering again';
      const waitMs = this.#quiet === undefined ? heartbeatMs : quietLookMs;
      this.#after(this.#isRegistered ? waitMs : 0);
      return true;
    } catch (thrown) {
      const refusal = refusalOf(thrown);
      this.#quiet = undefined;
      // Invariant (P14): no other refusal comes from an operator's command.
      if (refusal.code === 'host_removed') {
        this.dismiss(refusal);
        this.#after(dismissedRetryMs);
        return true;
      }
      // After a reboot, the registry tells a removed host only that it has not joined.
      if (!this.#wasDismissed || refusal.code !== 'host_not_joined') this.noteTrouble(refusal);
      const { code, message, facts } = refusal;
      if (code === 'version_unsupported') {
        this.#isRegistered = false;
        this.#post({ kind: 'tooOld', refusal });
      }
      if (code === 'boot_unconfirmed') this.#replaces = String(facts['registered']);
      else this.options.logger.warn({ code, fault: message }, 'request to the registry failed');
      this.#failures += 1;
      this.#after(
        this.#isRegistered ? heartbeatMs : pauseMs(this.#failures, registrationPauses, () => 1),
      );
      return false;
    }
  }

  /** Makes a refusal the `trouble`. That of a credential comes before the first registration. */
  noteTrouble({ code, message }: SkeinError): void {
    this.#lastCode = code;
    this.#lastFailure = `${message} (${code})`;
  }

  /** To be called when the registry has said that an operator has removed this host. */
  dismiss(refusal: SkeinError): void {
    const { logger } = this.options;
    this.noteTrouble(refusal);
    this.#isRegistered = false;
    if (!this.#wasDismissed) {
      const { code, message: remedy } = refusal;
      logger.error({ code, remedy }, 'the registry refuses this host: withdrawing its endpoints');
    }
    this.#wasDismissed = true;
    this.#post({ kind: 'dismissed', refusal });
  }

  async #register(): Promise<void> {
    const { messenger, registration, logger } = this.options;
    const replaces = this.#replaces === undefined ? {} : { replaces: this.#replaces };
    this.#isOutdated = false;
    const request = { ...registration(), protocolVersion, ...replaces };
    const reply = await messenger.request(registerHostContract, request, {
      timeoutMs: registrationTimeoutMs,
    });
    if (isTooOld(reply)) throw managersTooOld();
    this.#isRegistered = !this.#isOutdated;
    this.#quiet = undefined;
    this.#wasDismissed = false;
    logger.info({ revision: reply.revision, peers: reply.peers.length }, 'registered');
    this.#post({ kind: 'registered', reply });
  }

  async #heartbeat(): Promise<void> {
    const { messenger, heartbeat, time } = this.options;
    const sentAt = { monotonicMs: time.monotonicMs(), wallMs: time.wallMs() };
    const report = { ...heartbeat(), protocolVersion };
    const news = newsOf(report);
    if (this.#staysQuiet(news, sentAt.monotonicMs))
      return this.#post({ kind: 'managersListed', areNew: false });
    this.#isCalled = false;
    const reply = await messenger.request(heartbeatContract, report, {
      timeoutMs: heartbeatTimeoutMs,
    });
    // A registry that does not know this boot tells its version only at the registration.
    if (!reply.registerAgain && isTooOld(reply)) throw managersTooOld();
    // The last round of the quiet time sends the next heartbeat.
    const untilMs = sentAt.monotonicMs + (reply.restMs ?? 0) - quietLookMs;
    this.#quiet = reply.restMs === undefined ? undefined : { untilMs, news };
    this.#isRestored = reply.isRestored === true;
    this.#isDrained = reply.isDraining === true;
    if (reply.isEnrolmentNew === true) this.#post({ kind: 'enrolmentChanged' });
    this.#post({ kind: 'managersListed', areNew: reply.areManagersNew === true });
    if (reply.registerAgain) this.#isRegistered = false;
    else if (reply.leaseMs !== undefined)
      this.#post({ kind: 'leaseGranted', sentAt, leaseMs: reply.leaseMs });
  }

  #staysQuiet(news: string, nowMs: number): boolean {
    if (this.#isCalled || this.options.needsLease?.() === true) return false;
    return this.#quiet?.news === news && nowMs < this.#quiet.untilMs;
  }
}

/** Each supported registry knows all fields of a registration and a heartbeat. */
function refusalOf(thrown: unknown): SkeinError {
  const error = SkeinError.from(thrown);
  const isUnknownField =
    error.code === 'invalid_request' && error.message.includes('unknown field');
  return isUnknownField ? managersTooOld() : error;
}

/** Leaves out measurements, which always differ, and what the registry knows from the answers to its pushes. */
function newsOf(heartbeat: Heartbeat): string {
  const { programmed: _revision, digest: _digest, reachability = [], ...rest } = heartbeat;
  const paths = reachability.map(({ rttMs: _rtt, handshakeAgoMs: _ago, ...path }) => path);
  return JSON.stringify([rest, paths]);
}
