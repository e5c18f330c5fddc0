// What an actor is made of, as its author sees it: a behaviour that takes messages, a reference that others hold, a
// context to act through. No scheduling here, and no time but through the port.

/** Time as a port: runs `fn` once after `ms` milliseconds unless cancelled. */
export interface ActorTimers {
  schedule(ms: number, fn: () => void): () => void;
}

/** `escalated`: the actor has failed too often, and ends. `stopped`: its `stopped` method has thrown. */
export type FailureOutcome = 'restarted' | 'stopped' | 'escalated';
export type AskFailureCode = 'overloaded' | 'stopped' | 'failed' | 'timed_out';

/** Why an ask has no answer. `failed` and `timed_out` leave open whether the message took effect. */
export class AskFailure extends Error {
  readonly code: AskFailureCode;

  constructor(code: AskFailureCode, address: string, cause?: unknown) {
    super(`${address}: ${code}`, { cause });
    this.name = 'AskFailure';
    this.code = code;
  }
}

/** How a message is answered: once; later calls do nothing. */
export interface Reply<Answer> {
  resolve(answer: Answer): void;
  reject(fault: unknown): void;
}

export interface ActorRef<Message> {
  /** Puts a message into the mailbox, unless that is full or the actor has ended. Never runs the actor before it returns. */
  tell(message: Message): void;
  /** Tells a message that carries its reply; rejects with what the actor rejects with, or an AskFailure. */
  ask<Answer>(
    message: (reply: Reply<Answer>) => Message,
    options: { readonly timeoutMs: number },
  ): Promise<Answer>;
}

export interface ActorContext<Message> {
  readonly self: ActorRef<Message>;
  /** Tells this actor a message later; forgotten when it restarts or ends. */
  schedule(ms: number, message: Message): () => void;
  /** Ends this actor after the current batch. */
  stop(): void;
}

export interface Behavior<Message> {
  /** Takes the waiting messages, in order. */
  receiveBatch(messages: readonly Message[], context: ActorContext<Message>): void | Promise<void>;
  /** Called after a stop and before a restart. */
  stopped?(): void | Promise<void>;
}
