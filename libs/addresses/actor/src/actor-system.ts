// All actors of a process: starts them under unique addresses, finds them, and ends them.

import { ActorCell } from './actor-cell';
import type { ActorRef, ActorTimers, Behavior, FailureOutcome } from './behavior';

export interface ActorFailure {
  readonly address: string;
  readonly fault: unknown;
  readonly outcome: FailureOutcome;
}

export interface ActorSystemOptions {
  readonly timers: ActorTimers;
  readonly onFailure: (failure: ActorFailure) => void;
}

export class ActorSystem {
  readonly #cells = new Map<string, Pick<ActorCell<unknown>, 'stop'>>();

  constructor(private readonly options: ActorSystemOptions) {}

  /** Starts an actor. Two of one address at a time are a bug. */
  spawn<Message>(
    kind: string,
    id: string,
    createBehavior: () => Behavior<Message>,
    { mailboxLimit }: { readonly mailboxLimit: number },
  ): ActorRef<Message> {
    const address = `${kind}/${id}`;
    if (this.#cells.has(address)) throw new Error(`actor ${address} is running already`);
    const cell = new ActorCell({
      address,
      createBehavior,
      mailboxLimit,
      timers: this.options.timers,
      onFailure: (fault, outcome) => this.options.onFailure({ address, fault, outcome }),
      onEnd: () => this.#cells.delete(address),
    });
    this.#cells.set(address, cell);
    return cell;
  }

  /** The type of the messages is not checked. */
  find<Message>(kind: string, id: string): ActorRef<Message> | undefined {
    return this.#cells.get(`${kind}/${id}`) as ActorCell<Message> | undefined;
  }

  /** Ends all actors. */
  async stop(): Promise<void> {
    await Promise.all([...this.#cells.values()].map((cell) => cell.stop()));
  }
}
