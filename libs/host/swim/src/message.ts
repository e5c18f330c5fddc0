// The messages between members. `wire/` defines their binary format.

import type { Member } from './member';

/** Requests an ack from `target`. A member with another name doesn't respond. */
export interface PingMessage {
  readonly kind: 'ping';
  readonly seq: number;
  readonly source: string;
  readonly target: string;
}

/** Asks a helper to ping `target` for the sender (indirect probe). */
export interface PingReqMessage extends Omit<PingMessage, 'kind'> {
  readonly kind: 'pingReq';
  readonly targetAddress: string;
}

export interface AckMessage {
  readonly kind: 'ack';
  readonly seq: number;
}

/** A helper reports that it is alive, although the target did not respond in time (Lifeguard, local health). */
export interface NackMessage {
  readonly kind: 'nack';
  readonly seq: number;
}

export interface AliveMessage extends Omit<Member, 'state'> {
  readonly kind: 'alive';
}

export interface SuspectMessage {
  readonly kind: 'suspect';
  readonly name: string;
  readonly incarnation: number;
  readonly accuser: string;
}

/** Declares a member dead. If the member declares it itself (`accuser === name`), it leaves. */
export interface DeadMessage extends Omit<SuspectMessage, 'kind'> {
  readonly kind: 'dead';
}

/** The sender's complete table, sent over a stream. The receiver answers a request with its own table. */
export interface PushPullMessage {
  readonly kind: 'pushPull';
  readonly phase: 'request' | 'reply';
  readonly source: string;
  readonly members: readonly Member[];
}

/** The messages that are gossiped: an opinion about one member. */
export type OpinionMessage = AliveMessage | SuspectMessage | DeadMessage;

export type SwimMessage =
  | PingMessage
  | PingReqMessage
  | AckMessage
  | NackMessage
  | OpinionMessage
  | PushPullMessage;
