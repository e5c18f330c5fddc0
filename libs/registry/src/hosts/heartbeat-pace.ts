// Lets hosts be quiet between heartbeats while nothing depends on them, and calls a host for a heartbeat as soon as something does: the answer
// would have news for it, or another host doubts that it is alive.
// Invariant: a host's silence counts only from the end of its quiet time, and that ends early only with a call.

import { every } from '@skein/basics';
import { sendHeartbeatContract, type ReplyOf, type heartbeatContract } from '@skein/contracts';
import type { Needs } from '../needs';
import type { Enrolments } from './enrolments';
import { shortestRestMs } from './liveness-rule';
import type { Heartbeat } from './roster';

export interface HeartbeatPaceOptions extends Needs<
  'view' | 'roster' | 'feeds' | 'messenger' | 'time'
> {
  readonly enrolments: Enrolments;
  readonly managers?: { readonly revision: number; isNewFor(host: string): boolean } | undefined;
}

/** From all quiet hosts together. */
const heartbeatsPerSecond = 50;
const checkEveryMs = 200;
const callAgainMs = 1_000;
/** So that their answers leave the registry time for other work. */
const callsPerCheck = 400;

export class HeartbeatPace {
  /** The last heartbeat of each quiet host. */
  readonly #quiet = new Map<string, Heartbeat>();
  /** When to call each host that owes a heartbeat. Those that have waited longest come first. */
  readonly #calls = new Map<string, number>();
  #checkedState = '';
  #restMs = shortestRestMs;
  #cancel: (() => void) | undefined;

  constructor(private readonly options: HeartbeatPaceOptions) {}

  /** Hosts may be quiet with the permission of the registry that was active before. */
  start(): void {
    const { view, time } = this.options;
    for (const host of view.state.hosts()) {
      if (host.state === 'up') this.#calls.set(host.id, 0);
    }
    this.#cancel = every(time, checkEveryMs, () => this.check());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Completes the answer to a heartbeat. */
  answer(heartbeat: Heartbeat, reply: ReplyOf<typeof heartbeatContract>): typeof reply {
    const { view, roster } = this.options;
    const { host, opinions, isStopping } = heartbeat;
    // A heartbeat of another boot says nothing about the one that rests.
    if (view.state.host(host)?.bootId !== heartbeat.bootId) return reply;
    this.#calls.delete(host);
    this.#quiet.delete(host);
    const doubted = opinions.filter(
      (each) => each.state !== 'alive' && view.state.host(each.host)?.state === 'up',
    );
    for (const each of doubted) this.endQuiet(each.host);
    const news = this.#newsFor(heartbeat);
    const isSettled = reply.leaseMs !== undefined && !reply.registerAgain && isStopping !== true;
    const isCalm = doubted.length === 0 && Object.keys(news).length === 0;
    if (!isSettled || !isCalm || !this.#mayBeQuiet(host)) return { ...reply, ...news };
    this.#quiet.set(host, heartbeat);
    roster.allowQuiet(host, this.#restMs);
    return { ...reply, restMs: this.#restMs };
  }

  /** Has no effect on a host that is not quiet. */
  endQuiet(host: string): void {
    if (!this.#quiet.delete(host)) return;
    const { roster, time } = this.options;
    roster.endQuiet(host, time.monotonicMs());
    this.#calls.set(host, 0);
  }

  #newsFor(heartbeat: Heartbeat): Partial<ReplyOf<typeof heartbeatContract>> {
    const { view, enrolments, managers } = this.options;
    return {
      ...(enrolments.isNew(heartbeat) && { isEnrolmentNew: true }),
      ...(managers?.isNewFor(heartbeat.host) === true && { areManagersNew: true }),
      ...(view.isRestored && { isRestored: true }),
      // So a drained host is never quiet, and learns at once that its containers may start again.
      ...(view.state.host(heartbeat.host)?.isDraining && { isDraining: true }),
    };
  }

  #mayBeQuiet(hostId: string): boolean {
    const { view, feeds } = this.options;
    const needsLease = [...view.state.networksOf(hostId)].some(
      (id) => view.state.network(id)?.onHostLoss === 'fence',
    );
    return !needsLease && feeds.feed(hostId)?.agrees === true;
  }

  check(): void {
    const { view, managers, messenger, time } = this.options;
    const state = `${view.revision} ${managers?.revision}`;
    if (state !== this.#checkedState) this.#followState();
    this.#checkedState = state;
    const now = time.monotonicMs();
    const due = [...this.#calls].filter(([, at]) => at <= now).slice(0, callsPerCheck);
    for (const [host] of due) {
      this.#calls.delete(host);
      if (view.state.host(host)?.state === 'up') this.#calls.set(host, now + callAgainMs);
      const options = { instance: host, retryUnavailable: false };
      // Its heartbeat is the answer that counts.
      messenger.request(sendHeartbeatContract, {}, options).catch(() => undefined);
    }
  }

  #followState(): void {
    const { state } = this.options.view;
    const up = state.hosts().filter((host) => host.state === 'up');
    this.#restMs = Math.max(shortestRestMs, (up.length * 1_000) / heartbeatsPerSecond);
    for (const [host, heartbeat] of this.#quiet) {
      const hasNews = Object.keys(this.#newsFor(heartbeat)).length > 0;
      if (hasNews || state.host(host)?.state !== 'up') this.endQuiet(host);
    }
  }
}
