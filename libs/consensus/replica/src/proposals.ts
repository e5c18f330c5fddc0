// Pending writes. Collects the requests of one turn into one log entry and answers each request when its entry is
// applied. Answers `not_leader` only if the request was certainly not executed and never will be.

import type { LogEntry, Proposal, ProposalOutcome } from '@skein/raft';
import {
  decodeCommand,
  encodeCommandOf,
  refuse,
  type Outcome,
  type Refusal,
  type StoreCommand,
  type StoreReply,
  type StoreRequest,
} from '@skein/store';
import { type Answer } from './types';

/** Log entries in progress at once. Further requests are collected and share the next entry. */
const maxEntriesInFlight = 2;
const maxRequestsPerEntry = 512;
/**
 * Characters of requests in one entry, at most three bytes each; the core accepts 768 KiB. A single larger request is
 * allowed.
 */
const maxEntryCharacters = 250 * 1024;
/** Requests that may wait for an entry. */
export const maxWaitingRequests = 8_192;
/** Characters of waiting requests. Limits memory if the requests are large. */
export const maxWaitingCharacters = 64 * 1024 * 1024;
/** After leadership is lost: how long to wait for the next leader to commit or replace an entry. */
export const orphanTimeoutMs = 1_500;

interface Waiting {
  readonly request: StoreRequest;
  readonly text: string;
  readonly answer: Answer<StoreReply>;
}

interface InFlight {
  readonly command: StoreCommand;
  readonly waiting: readonly Waiting[];
  /** Set once the core has accepted the proposal. */
  index: number;
  term: number;
}

export interface ProposalPorts {
  propose(proposals: readonly Proposal[]): void;
  wallMs(): number;
  /** Requests are waiting: call `flush` at the end of the iteration. */
  defer(): void;
}

export class Proposals {
  private waiting: Waiting[] = [];
  private waitingCharacters = 0;
  private nextId = 1;
  private readonly byId = new Map<number, InFlight>();
  /** Proposed in the current leadership and not yet applied. */
  private byIndex = new Map<number, InFlight>();
  /**
   * Entries still in the log after leadership was lost. Their outcome is unknown until the next leader commits or
   * replaces them, or `orphansUntil` passes.
   */
  private readonly orphans = new Map<number, InFlight>();
  private orphansUntil = Infinity;

  constructor(private readonly ports: ProposalPorts) {}

  /** Log entries whose requests are not answered yet. */
  get inFlight(): number {
    return this.byIndex.size + this.orphans.size;
  }

  /** Answers with the state machine's reply once the request is applied. */
  submit(request: StoreRequest, answer: Answer<StoreReply>): void {
    const text = JSON.stringify(request);
    const isFull = this.waitingCharacters + text.length > maxWaitingCharacters;
    if (isFull || this.waiting.length >= maxWaitingRequests) {
      const facts = { waiting: this.waiting.length };
      answer(refuse('overloaded', 'Too many pending writes', { facts }));
      return;
    }
    this.waitingCharacters += text.length;
    this.waiting.push({ request, text, answer });
    this.ports.defer();
  }

  settled(outcome: ProposalOutcome): void {
    const id = outcome.id ?? 0;
    const inFlight = this.byId.get(id);
    this.byId.delete(id);
    if (inFlight === undefined) return;
    if (!outcome.accepted) {
      const refusal = refusalFor(outcome.code);
      for (const { answer } of inFlight.waiting) answer({ ok: false, refusal });
      return;
    }
    inFlight.index = outcome.index;
    inFlight.term = outcome.term;
    this.byIndex.set(outcome.index, inFlight);
  }

  /** The command of a committed entry. Entries proposed here need no decoding. */
  commandOf(entry: LogEntry): StoreCommand {
    const own = this.byIndex.get(entry.index) ?? this.orphans.get(entry.index);
    return own?.term === entry.term ? own.command : decodeCommand(entry.data);
  }

  /** An entry was applied: answers its requests, and those whose entry it replaced. */
  applied(entry: LogEntry, outcomes: readonly Outcome<StoreReply>[]): void {
    if (this.byIndex.size > 0) this.answerFrom(this.byIndex, entry, outcomes);
    if (this.orphans.size > 0) this.answerFrom(this.orphans, entry, outcomes);
    if (this.waiting.length > 0) this.ports.defer();
  }

  /**
   * Leadership is lost. Requests not yet proposed are refused. Those in the log may still be committed by the next
   * leader, which shows when an entry is applied at their index.
   */
  leadershipLost(nowMs: number): void {
    for (const { answer } of this.takeWaiting(this.waiting.length)) {
      answer(refuse('not_leader', 'Replica is no longer the leader'));
    }
    const left = this.byIndex;
    this.byIndex = new Map();
    for (const [index, inFlight] of left) {
      const earlier = this.orphans.get(index);
      this.orphans.set(index, inFlight);
      if (earlier !== undefined) answerUnknown(earlier);
    }
    this.orphansUntil = nowMs + orphanTimeoutMs;
  }

  tick(nowMs: number): void {
    if (this.orphans.size > 0 && nowMs >= this.orphansUntil) this.giveUp(Infinity);
  }

  /**
   * The outcome of orphaned entries up to `throughIndex` stays unknown: a snapshot covers them, or the time is over.
   */
  giveUp(throughIndex: number): void {
    for (const [index, inFlight] of this.orphans) {
      if (index > throughIndex) continue;
      this.orphans.delete(index);
      answerUnknown(inFlight);
    }
  }

  private answerFrom(
    kept: Map<number, InFlight>,
    entry: LogEntry,
    outcomes: readonly Outcome<StoreReply>[],
  ): void {
    const inFlight = kept.get(entry.index);
    if (inFlight === undefined) return;
    kept.delete(entry.index);
    const isOwn = inFlight.term === entry.term;
    for (let at = 0; at < inFlight.waiting.length; at += 1) {
      const outcome = outcomes[at];
      const answered = isOwn && outcome !== undefined ? outcome : replaced;
      inFlight.waiting[at]?.answer(answered);
    }
  }

  flush(): void {
    if (this.waiting.length === 0) return;
    const proposals: Proposal[] = [];
    while (this.waiting.length > 0 && this.byIndex.size + proposals.length < maxEntriesInFlight) {
      const waiting = this.takeWaiting(this.nextBatchSize());
      const at = this.ports.wallMs();
      const command = { at, requests: waiting.map(({ request }) => request) };
      const texts = waiting.map(({ text }) => text);
      const data = encodeCommandOf(at, texts);
      const id = (this.nextId += 1);
      this.byId.set(id, { command, waiting, index: 0, term: 0 });
      proposals.push({ id, data });
    }
    if (proposals.length > 0) this.ports.propose(proposals);
  }

  private takeWaiting(count: number): Waiting[] {
    const taken = this.waiting.splice(0, count);
    for (const { text } of taken) this.waitingCharacters -= text.length;
    return taken;
  }

  private nextBatchSize(): number {
    let characters = 0;
    const limit = Math.min(this.waiting.length, maxRequestsPerEntry);
    for (let size = 0; size < limit; size += 1) {
      characters += this.waiting[size]?.text.length ?? 0;
      if (characters > maxEntryCharacters && size > 0) return size;
    }
    return limit;
  }
}

const replaced = refuse('not_leader', 'Write was discarded by a new leader');

function answerUnknown({ waiting }: InFlight): void {
  for (const { request, answer } of waiting) {
    answer({ ok: false, refusal: unknownOutcome(request) });
  }
}

/**
 * Clients that number their requests can safely repeat them. For others, a repetition might execute the request
 * twice.
 */
function unknownOutcome(request: StoreRequest): Refusal {
  const isRepeatable = 'once' in request && request.once !== undefined;
  return {
    code: isRepeatable ? 'unavailable' : 'unknown_outcome',
    message: 'Leadership was lost before the write was committed',
    facts: { outcome: 'unknown' },
  };
}

function refusalFor(code: Extract<ProposalOutcome, { accepted: false }>['code']): Refusal {
  switch (code) {
    case 'not_leader':
      return { code, message: 'Replica is not the leader' };
    case 'transferring':
      // Clients then repeat the request at the new leader.
      return { code: 'not_leader', message: 'Leadership is being transferred' };
    case 'overloaded':
      return { code, message: 'Too many uncommitted log entries' };
    case 'too_large':
      return { code: 'payload_too_large', message: 'Write is too large for a log entry' };
    default:
      return { code: 'internal', message: 'Write was rejected by Raft' };
  }
}
