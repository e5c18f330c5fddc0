// Makes requests safe to repeat: stores the reply for each client and sequence number, and returns it again if the
// request is repeated. Part of the replicated state, so every replica keeps and deletes the same replies.

import { refuse, type Once, type Outcome, type StoreReply } from './types';

/**
 * Number of clients kept. The least recently used one is deleted first. Clients retry for seconds, so this is plenty.
 */
export const maxClients = 4_096;
/** Replies kept per client. When the oldest ones are deleted, repeated requests are refused, never applied again. */
export const maxAnswersPerClient = 1_024;
/**
 * Characters of keys and values in one client's replies. The oldest replies are deleted first, the last one is kept.
 */
export const maxAnswerCharacters = 4 * 1024 * 1024;

/** For a simple write only the revision is stored. */
export type KeptAnswer = number | Outcome<StoreReply>;

export interface Session {
  readonly client: string;
  settledBelow: number;
  // Invariant: ordered by the time of storing.
  readonly answers: Map<number, KeptAnswer>;
  characters: number;
  /** A snapshot uses this session, so copy it before changing it. */
  isShared: boolean;
}

export class Sessions {
  // Invariant: least recently used first. A Map keeps insertion order, and each use moves the client to the end.
  private readonly clients = new Map<string, Session>();
  private newest: Session | undefined;

  /** The stored reply, an error if it was deleted, or `undefined` if the request is new. */
  recall(once: Once): Outcome<StoreReply> | undefined {
    const session = this.clients.get(once.client);
    if (session === undefined) return undefined;
    const kept = session.answers.get(once.sequence);
    if (typeof kept === 'number') return { ok: true, reply: { revision: kept } };
    if (kept !== undefined) return kept;
    if (once.sequence >= session.settledBelow) return undefined;
    return refuse(
      'request_superseded',
      'The client has already acknowledged the answer to this request',
      {
        facts: { client: once.client, sequence: once.sequence, settledBelow: session.settledBelow },
      },
    );
  }

  keep(once: Once, answer: Outcome<StoreReply>): void {
    const session = this.touch(once.client);
    settle(session, once.settledBelow ?? 0);
    const kept = compact(answer);
    session.answers.set(once.sequence, kept);
    session.characters += charactersOf(kept);
    while (
      session.answers.size > maxAnswersPerClient ||
      (session.characters > maxAnswerCharacters && session.answers.size > 1)
    ) {
      evictFirst(session);
    }
  }

  /** All current sessions. Later changes don't affect them. */
  share(): Session[] {
    const sessions = [...this.clients.values()];
    for (const session of sessions) session.isShared = true;
    return sessions;
  }

  /** Adds a client's replies in the order in which they were stored. */
  restore(client: string, settledBelow: number, answers: readonly [number, KeptAnswer][]): void {
    const session = this.touch(client);
    session.settledBelow = settledBelow;
    for (const [sequence, answer] of answers) {
      session.answers.set(sequence, answer);
      session.characters += charactersOf(answer);
    }
  }

  private touch(client: string): Session {
    if (this.newest?.client === client && !this.newest.isShared) return this.newest;
    const session = own(this.clients.get(client), client);
    this.clients.delete(client);
    this.clients.set(client, session);
    this.newest = session;
    if (this.clients.size > maxClients) {
      const oldest = this.clients.keys().next();
      if (oldest.done !== true) this.clients.delete(oldest.value);
    }
    return session;
  }
}

function own(known: Session | undefined, client: string): Session {
  if (known === undefined) {
    return { client, settledBelow: 0, answers: new Map(), characters: 0, isShared: false };
  }
  if (!known.isShared) return known;
  return { ...known, answers: new Map(known.answers), isShared: false };
}

/**
 * Replies are nearly always stored in sequence order, so checking from the start is enough. One stored late is
 * deleted a little later.
 */
function settle(session: Session, below: number): void {
  if (below <= session.settledBelow) return;
  session.settledBelow = below;
  for (const [sequence, answer] of session.answers) {
    if (sequence >= below) return;
    drop(session, sequence, answer);
  }
}

function evictFirst(session: Session): void {
  for (const [sequence, answer] of session.answers) {
    drop(session, sequence, answer);
    settle(session, sequence + 1);
    return;
  }
}

function drop(session: Session, sequence: number, answer: KeptAnswer): void {
  session.answers.delete(sequence);
  session.characters -= charactersOf(answer);
}

function compact(answer: Outcome<StoreReply>): KeptAnswer {
  if (!answer.ok) return answer;
  for (const name in answer.reply) if (name !== 'revision') return answer;
  return answer.reply.revision;
}

/** Estimated size of a reply's keys and values, the same on every replica. */
export function charactersOf(answer: KeptAnswer): number {
  if (typeof answer === 'number' || !answer.ok) return 0;
  return weigh(answer.reply);
}

function weigh(part: unknown): number {
  if (typeof part === 'string') return part.length;
  if (typeof part !== 'object' || part === null) return 8;
  let sum = 0;
  // Runs twice for each transaction on each replica, so it creates no lists.
  if (Array.isArray(part)) for (const value of part) sum += weigh(value);
  else for (const name in part) sum += weigh((part as Record<string, unknown>)[name]);
  return sum;
}
