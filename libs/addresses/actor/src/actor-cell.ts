// One running actor: handles its messages in batches, one batch at a time, and restarts or ends after an error. It runs on promise
// microtasks. No message is handled by two behaviours, and no ask is left unsettled at the end.

import {
  AskFailure,
  type ActorContext,
  type ActorRef,
  type ActorTimers,
  type Behavior,
  type FailureOutcome,
  type Reply,
} from './behavior';

export interface CellOptions<Message> {
  readonly address: string;
  /** Called at the start and at each restart, so that a restarted actor has fresh state. */
  readonly createBehavior: () => Behavior<Message>;
  /** Messages that may wait; further ones are refused as `overloaded`. */
  readonly mailboxLimit: number;
  readonly timers: ActorTimers;
  readonly onFailure: (fault: unknown, outcome: FailureOutcome) => void;
  readonly onEnd: () => void;
}

interface Envelope<Message> {
  readonly message: Message;
  /** Settles the ask behind the message, if there is one and it is unsettled. */
  readonly abandon?: (code: 'failed' | 'stopped', cause?: unknown) => void;
}

const maxBatch = 256;
/** An actor that fails more often within `restartWindowMs` ends. */
const maxRestarts = 5;
const restartWindowMs = 60_000;

export class ActorCell<Message> implements ActorRef<Message> {
  readonly #mailbox: Envelope<Message>[] = [];
  /** Cancel the timers of the current behaviour. */
  readonly #timers = new Set<() => void>();
  /** One for each restart within the window. */
  readonly #restartTimers = new Set<() => void>();
  readonly #context: ActorContext<Message> = {
    self: this,
    schedule: (ms, message) => this.#schedule(ms, message),
    stop: () => void this.stop(),
  };
  #behavior: Behavior<Message> | undefined;
  #isRunning = false;
  #isStopping = false;
  #resolveEnd: () => void = () => undefined;
  readonly #end = new Promise<void>((resolve) => (this.#resolveEnd = resolve));

  constructor(private readonly options: CellOptions<Message>) {}

  tell(message: Message): void {
    this.#accept({ message });
  }

  ask<Answer>(
    message: (reply: Reply<Answer>) => Message,
    { timeoutMs }: { readonly timeoutMs: number },
  ): Promise<Answer> {
    const { address, timers } = this.options;
    return new Promise((resolve, reject) => {
      const cancel = timers.schedule(timeoutMs, () => abandon('timed_out'));
      const settle = (act: () => void): void => {
        cancel();
        act();
      };
      const abandon = (code: AskFailure['code'], cause?: unknown): void =>
        settle(() => reject(new AskFailure(code, address, cause)));
      const reply: Reply<Answer> = {
        resolve: (answer) => settle(() => resolve(answer)),
        reject: (fault) => settle(() => reject(fault)),
      };
      const outcome = this.#accept({ message: message(reply), abandon });
      if (outcome !== 'accepted') abandon(outcome);
    });
  }

  /** Ends the actor after its current batch. Resolves when it has ended. */
  stop(): Promise<void> {
    this.#isStopping = true;
    this.#wake();
    return this.#end;
  }

  #accept(
    envelope: Envelope<Message>,
    limit = this.options.mailboxLimit,
  ): 'accepted' | 'overloaded' | 'stopped' {
    if (this.#isStopping) return 'stopped';
    if (this.#mailbox.length >= limit) return 'overloaded';
    this.#mailbox.push(envelope);
    this.#wake();
    return 'accepted';
  }

  #wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void Promise.resolve().then(() => this.#run());
  }

  async #run(): Promise<void> {
    while (!this.#isStopping && this.#mailbox.length > 0) {
      const batch = this.#mailbox.splice(0, maxBatch);
      const messages = batch.map(({ message }) => message);
      try {
        this.#behavior ??= this.options.createBehavior();
        await this.#behavior.receiveBatch(messages, this.#context);
      } catch (fault) {
        for (const { abandon } of batch) abandon?.('failed', fault);
        await this.#supervise(fault);
      }
    }
    // An actor that ends stays marked as running, so that it is never woken again.
    if (this.#isStopping) await this.#finish();
    else this.#isRunning = false;
  }

  async #supervise(fault: unknown): Promise<void> {
    const { timers, onFailure } = this.options;
    if (this.#restartTimers.size >= maxRestarts) {
      this.#isStopping = true;
      return onFailure(fault, 'escalated');
    }
    const cancel = timers.schedule(restartWindowMs, () => this.#restartTimers.delete(cancel));
    this.#restartTimers.add(cancel);
    onFailure(fault, 'restarted');
    await this.#release();
  }

  /** Ends the behaviour and its timers. */
  async #release(): Promise<void> {
    for (const cancel of this.#timers) cancel();
    this.#timers.clear();
    const behavior = this.#behavior;
    this.#behavior = undefined;
    try {
      await behavior?.stopped?.();
    } catch (fault) {
      this.options.onFailure(fault, 'stopped');
    }
  }

  async #finish(): Promise<void> {
    await this.#release();
    for (const cancel of this.#restartTimers) cancel();
    for (const { abandon } of this.#mailbox.splice(0)) abandon?.('stopped');
    this.options.onEnd();
    this.#resolveEnd();
  }

  #schedule(ms: number, message: Message): () => void {
    const cancel = this.options.timers.schedule(ms, () => {
      this.#timers.delete(cancel);
      // The actor decides how many timers it has, so their messages pass the mailbox's limit.
      this.#accept({ message }, Infinity);
    });
    this.#timers.add(cancel);
    return () => {
      this.#timers.delete(cancel);
      cancel();
    };
  }
}
