// Decides to which hosts the fast path may use the card. Its packets differ from those of the VXLAN
// device, so a switch or a driver may drop only them. A host is allowed only while trials pass.
//
// A trial has two probes. The first takes the ordinary path, and teaches it to the cache. When its
// answer has come, the second takes the card in both directions, and the cache notes that in it.

import { listed, type Time } from '@skein/basics';
import { cachedAfterMs } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { fault, type Fault } from '@skein/problems';
import { headersBytes, smallestFrameBytes, trialFlags } from './probe-frame';

export interface CardPort {
  /** The index of the card that the fast path may use. Undefined: none. */
  readonly index: () => number | undefined;
  /** Gets the tunnel addresses of all hosts that are allowed. */
  readonly allow: (vteps: readonly string[]) => void;
}

export interface CardTrialsOptions {
  readonly card?: CardPort;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

/** A network in which the fast path can reach another host through the card. */
export interface TrialRoute {
  readonly networkId: string;
  /** The size of its largest packets. */
  readonly bytes: number;
  /** Whether this host sends other frames than probes in it. */
  readonly isUsed: boolean;
  /** Sends a trial's probe as a packet of this size. Returns its sequence number. */
  readonly ask: (bytes: number) => number;
}

interface Trial {
  readonly route: TrialRoute;
  readonly bytes: number;
  step: 'teaching' | 'waiting' | 'testing';
  sequence: number;
  sentAt: number;
}

interface Peer {
  isAllowed: boolean;
  /** Only the card's packets are lost. It stays true until the host is allowed again. */
  isBroken: boolean;
  /** The last result, and how many trials in a row had it. */
  result: Result | undefined;
  repeats: number;
  /** It doubles with each loss, so a path that works only now and then is not used. */
  passesNeeded: number;
  /** The next trial prefers another network. */
  avoided: string | undefined;
  startedAt: number;
  trial: Trial | undefined;
}

/** `unclear`: the ordinary path has lost a probe, or the second probe has not taken the card. */
type Result = 'passed' | 'lost' | 'unclear';

/** The cache must have forgotten the previous trial, which takes a second. */
const trialEveryMs = 1_500;
/** After a slower answer, the cache would forget the first probe before the trial ends. */
const answerWithinMs = 400;
/** One loss ends the use of the card. It takes this many in a row to blame the card for it. */
const lossesToReport = 5;
const maxPassesNeeded = 16;
/** After so many passes in a row, earlier losses no longer count. */
const passesToForget = 64;
/** A path that stays unclear is then tried only with the other probes. */
const maxQuickRetries = 5;

export class CardTrials {
  /** By the host's tunnel address. */
  readonly #peers = new Map<string, Peer>();
  #card: number | undefined;
  #hasChanged = false;

  constructor(private readonly options: CardTrialsOptions) {}

  /** The fault of a host that has left the card's part of the fast path. */
  get faults(): Fault[] {
    const vteps = [...this.#peers].flatMap(([vtep, { isBroken }]) => (isBroken ? vtep : []));
    if (vteps.length === 0) return [];
    return [fault('fast_path_left', { peers: listed(vteps.sort()) })];
  }

  /** Forgets all other hosts. */
  keep(vteps: ReadonlySet<string>): void {
    for (const [vtep, { isAllowed }] of this.#peers) {
      if (vteps.has(vtep)) continue;
      this.#peers.delete(vtep);
      this.#hasChanged ||= isAllowed;
    }
  }

  /** Whether the host should be tried soon, even if no traffic goes to it. */
  isUndecided(vtep: string): boolean {
    const peer = this.#peers.get(vtep);
    if (this.#card === undefined || peer?.isAllowed === true) return false;
    if (peer?.result === 'unclear') return peer.repeats < maxQuickRetries;
    return peer?.result !== 'lost' || !peer.isBroken;
  }

  /** Starts a trial, unless the host has just had one. */
  offer(vtep: string, route: TrialRoute): void {
    if (this.#card === undefined) return;
    const peer = this.#peers.get(vtep) ?? newPeer();
    this.#peers.set(vtep, peer);
    const sentAt = this.options.time.monotonicMs();
    if (peer.trial !== undefined || sentAt - peer.startedAt < trialEveryMs) return;
    const isAvoided = peer.avoided === route.networkId;
    peer.avoided = undefined;
    if (isAvoided) return;
    const isAtRest = peer.isAllowed && !route.isUsed;
    const bytes = isAtRest ? headersBytes + smallestFrameBytes : route.bytes;
    peer.startedAt = sentAt;
    peer.trial = { route, bytes, step: 'teaching', sequence: route.ask(bytes), sentAt };
  }

  answered(vtep: string, stamped: number): void {
    const { time } = this.options;
    const peer = this.#peers.get(vtep);
    const trial = peer?.trial;
    const bothWays = trialFlags.sentByCard | trialFlags.takenFromCard;
    if (peer === undefined || trial?.sequence !== (stamped & ~bothWays) >>> 0) return;
    if (trial.step === 'testing')
      return this.#judge(vtep, peer, (stamped & bothWays) === bothWays ? 'passed' : 'unclear');
    if (trial.step === 'waiting' || time.monotonicMs() - trial.sentAt > answerWithinMs) return;
    trial.step = 'waiting';
    time.after(cachedAfterMs, () => {
      trial.step = 'testing';
      trial.sentAt = time.monotonicMs();
      trial.sequence = trial.route.ask(trial.bytes);
    });
  }

  /** Judges the trials without an answer, and tells the fast path what has changed. */
  round(): void {
    const { card, time } = this.options;
    if (card?.index() !== this.#card) this.keep(new Set());
    this.#card = card?.index();
    for (const [vtep, peer] of this.#peers) {
      const { trial } = peer;
      if (trial === undefined || time.monotonicMs() - trial.sentAt <= answerWithinMs) continue;
      this.#judge(vtep, peer, trial.step === 'testing' ? 'lost' : 'unclear');
    }
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    card?.allow([...this.#peers].flatMap(([vtep, { isAllowed }]) => (isAllowed ? vtep : [])));
  }

  #judge(vtep: string, peer: Peer, result: Result): void {
    const { logger } = this.options;
    const { isAllowed: wasAllowed, isBroken: wasBroken } = peer;
    peer.repeats = result === peer.result ? peer.repeats + 1 : 1;
    peer.result = result;
    if (result === 'unclear') peer.avoided = peer.trial?.route.networkId;
    else if (result === 'lost') {
      peer.isAllowed = false;
      peer.isBroken ||= peer.repeats >= lossesToReport;
      peer.passesNeeded = Math.min(2 * peer.passesNeeded, maxPassesNeeded);
    } else if (peer.repeats >= peer.passesNeeded) {
      peer.isAllowed = true;
      peer.isBroken = false;
      if (peer.repeats >= passesToForget) peer.passesNeeded = 1;
    }
    peer.trial = undefined;
    this.#hasChanged ||= peer.isAllowed !== wasAllowed;
    if (peer.isBroken === wasBroken) return;
    if (peer.isBroken) logger.warn({ vtep }, "the fast path's packets to a host are lost");
    else logger.info({ vtep }, "the fast path's packets to a host pass again");
  }
}

function newPeer(): Peer {
  return {
    isAllowed: false,
    isBroken: false,
    result: undefined,
    repeats: 0,
    passesNeeded: 1,
    avoided: undefined,
    startedAt: -Infinity,
    trial: undefined,
  };
}
