// Keeps late commands from taking effect. Each command requires the registry's activation key at a certain revision, so those of a replaced
// replica are refused. An unanswered command may wait in a paused ipam for any time. To expire it, this replica writes the key again. That
// needs no common clock. Commands whose callers still wait are then sent again.

import { leavesOpen, SkeinError, type KeyValue } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import { unchanged, type Time } from '@skein/basics';
import type { Needs } from './needs';
import { replaced, unknownOutcome, type SendCommand } from './network-commands';

export interface CommandFenceOptions extends Needs<'send' | 'fence' | 'logger'> {
  readonly store: Pick<Store, 'get' | 'txn'>;
  readonly time: Pick<Time, 'after'>;
}

/** Not at once: all commands in progress must be sent again, and an overloaded ipam would never finish any. */
const expireAfterMs = 5_000;

export class CommandFence {
  /** The last known write of the key. Lease renewals do not write it. */
  #revision: number;
  /** The highest revision that an unanswered command requires. */
  #unanswered = -1;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(private readonly options: CommandFenceOptions) {
    this.#revision = Number(options.fence().value);
  }

  readonly send: SendCommand = async (network, command, context) => {
    const { send, fence } = this.options;
    const activation = { key: fence().key, revision: this.#revision };
    const conditions = [activation, ...(command.conditions ?? [])];
    const onRepeat = (): void => {
      this.#expireLater(activation.revision);
      context?.onRepeat?.();
    };
    try {
      return await send(network, { ...command, conditions }, context && { ...context, onRepeat });
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      if (leavesOpen(error)) this.#expireLater(activation.revision);
      const isFenced =
        error.code === 'precondition_failed' && error.facts['key'] === activation.key;
      if (!isFenced) throw thrown;
      if (this.#revision === activation.revision) await this.#read(context).catch(unknownOutcome);
      // With this code, the gateway sends the request again, to the replica that is now active.
      if (this.#revision === activation.revision) {
        throw new SkeinError('not_leader', replaced, { cause: thrown });
      }
      if (context !== undefined && context.deadline.remainingMs() <= 0) unknownOutcome(thrown);
      return this.send(network, command, context);
    }
  };

  /** When this returns, commands that were left unanswered have either taken effect or never will. */
  async expireUnanswered(context?: RequestContext): Promise<void> {
    const unanswered = this.#unanswered;
    if (unanswered < this.#revision) return;
    const held = await this.#read(context);
    if (held === undefined || unanswered < held.modRevision) return;
    const { key, value, lease, modRevision } = held;
    const { store } = this.options;
    const compare = [unchanged(key, modRevision)];
    const success = [{ type: 'put', key, value, lease } as const];
    const { succeeded, revision } = await store.txn({ compare, success }, context && { context });
    // Otherwise the key has changed, which has the same effect.
    if (succeeded) this.#revision = Math.max(this.#revision, revision);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #expireLater(revision: number): void {
    const { time, logger } = this.options;
    this.#unanswered = Math.max(this.#unanswered, revision);
    if (this.#isStopped) return;
    this.#cancel ??= time.after(expireAfterMs, () => {
      this.#cancel = undefined;
      this.expireUnanswered().catch((thrown: unknown) => {
        logger.failed('expire commands', { error: String(thrown) });
        this.#expireLater(revision);
      });
    });
  }

  /** Reads the key and notes its revision. Undefined if this replica was replaced. */
  async #read(context: RequestContext | undefined): Promise<KeyValue | undefined> {
    const { key, value: fencing } = this.options.fence();
    const held = await this.options.store.get(key, context && { context });
    if (held === undefined || held.createRevision !== fencing) return undefined;
    this.#revision = Math.max(this.#revision, held.modRevision);
    return held;
  }
}
