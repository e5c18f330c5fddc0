// The actor of one network: drives the allocator of libs/addresses/ipam and executes its effects one at a time (activation, reads, commits). The
// allocator makes all decisions, and only the committed state in the store is authoritative.

import {
  asksForRetry,
  fromStoredNetwork,
  keys,
  leavesOpen,
  SkeinError,
  type NetworkCommand,
} from '@skein/contracts';
import type { ActorContext, Behavior, Reply } from '@skein/actor';
import {
  NetworkAllocator,
  networkActorKind,
  type AllocatorEffect,
  type AllocatorInput,
  type BeliefEntry,
  type CommandReply,
  type NetworkContent,
  type Outcome,
  type SubmittedCommand,
  type Transaction,
} from '@skein/ipam';
import { onBehalfOf } from '@skein/messaging';
import {
  commitAuthored,
  Activation,
  parseValue,
  type CallOptions,
  type Store,
} from '@skein/store-client';
import type { Time } from '@skein/basics';
import { readNetworkContent } from './network-content';
import { readKeys } from './read-keys';

export type NetworkAnswer =
  | { readonly outcome: Outcome<CommandReply>; readonly revision: number }
  /** The actor is active on another replica. */
  | { readonly holder: string };

export type NetworkMessage =
  | {
      readonly type: 'submit';
      readonly command: NetworkCommand;
      /** On the monotonic clock of `time`. */
      readonly deadlineMs: number;
      /** Ids of the requests, for logs. */
      readonly requestIds: readonly string[];
      readonly reply: Reply<NetworkAnswer>;
    }
  | { readonly type: 'inspect'; readonly reply: Reply<Iterable<BeliefEntry> | null> }
  | { readonly type: 'reload'; readonly reply: Reply<null> }
  | { readonly type: 'lost'; readonly fencing: number }
  | { readonly type: 'passivate'; readonly batchNumber: number };

export interface NetworkActorOptions {
  readonly store: Store;
  readonly networkId: string;
  readonly replica: string;
  readonly restMs: number;
  readonly activationTtlMs: number;
  /** Called when the actor becomes active or inactive. While active, it must be reachable under its own subject. */
  readonly onActive: (isActive: boolean) => void;
  readonly time: Time;
}

/** Timeout of a call to the store. Longer than an election of its leader. */
const storeTimeoutMs = 4_000;
/** An unused actor ends its activation after this time. The next attach then needs two more commits. */
const passivateAfterMs = 30 * 60_000;

export class NetworkActor implements Behavior<NetworkMessage> {
  private readonly allocator: NetworkAllocator;
  /** The submitted commands that have no answer yet, by their ids. */
  private readonly waiting = new Map<number, Extract<NetworkMessage, { type: 'submit' }>>();
  private activation: Activation | null = null;
  private nextId = 1;
  private batchNumber = 0;
  private cancelPassivation: () => void = () => undefined;

  constructor(private readonly options: NetworkActorOptions) {
    const { networkId, restMs, store } = options;
    const { maxOperations } = store;
    this.allocator = new NetworkAllocator({ networkId, restMs, maxOperations });
  }

  async receiveBatch(
    messages: readonly NetworkMessage[],
    context: ActorContext<NetworkMessage>,
  ): Promise<void> {
    this.batchNumber += 1;
    const { time } = this.options;
    const inputs = this.inputsOf(messages);
    for (let input = inputs.shift(); input !== undefined; input = inputs.shift()) {
      const now = { wallMs: time.wallMs(), monotonicMs: time.monotonicMs() };
      for (const effect of this.allocator.step(input, now)) {
        const result = await this.perform(effect, context);
        if (result !== null) inputs.push(result);
      }
    }
    if (this.allocator.isIdle) context.stop();
    else {
      this.cancelPassivation();
      const message = { type: 'passivate', batchNumber: this.batchNumber } as const;
      this.cancelPassivation = context.schedule(passivateAfterMs, message);
    }
  }

  async stopped(): Promise<void> {
    await this.release();
    for (const { reply } of this.waiting.values()) {
      reply.reject(new SkeinError('unavailable', 'The replica is stopping'));
    }
    this.waiting.clear();
  }

  private inputsOf(messages: readonly NetworkMessage[]): AllocatorInput[] {
    const inputs: AllocatorInput[] = [];
    const commands: SubmittedCommand[] = [];
    for (const message of messages) {
      switch (message.type) {
        case 'submit': {
          const id = this.nextId;
          this.nextId += 1;
          this.waiting.set(id, message);
          commands.push({ id, command: message.command, deadlineMs: message.deadlineMs });
          break;
        }
        case 'inspect':
          // Runs between two batches, so the state is consistent.
          message.reply.resolve(this.allocator.beliefs && [...this.allocator.beliefs]);
          break;
        case 'reload':
          inputs.push({ type: 'reload' });
          message.reply.resolve(null);
          break;
        case 'lost':
          if (message.fencing === this.activation?.fencing) {
            this.leave();
            inputs.push({ type: 'lost' });
          }
          break;
        case 'passivate':
          if (message.batchNumber === this.batchNumber - 1) inputs.push({ type: 'passivate' });
          break;
      }
    }
    if (commands.length > 0) inputs.push({ type: 'submit', commands });
    return inputs;
  }

  private async perform(
    effect: AllocatorEffect,
    context: ActorContext<NetworkMessage>,
  ): Promise<AllocatorInput | null> {
    switch (effect.type) {
      case 'activate':
        return this.activate(context);
      case 'deactivate':
        await this.release();
        return { type: 'deactivated' };
      case 'load':
        return this.load();
      case 'reread':
        return this.reread(effect.keys);
      case 'commit':
        return this.commit(effect.transaction);
      case 'answer':
        this.settle(effect.id)?.resolve({ outcome: effect.outcome, revision: effect.revision });
        return null;
      case 'elsewhere':
        this.settle(effect.id)?.resolve({ holder: effect.holder });
        return null;
      case 'fail':
        this.settle(effect.id)?.reject(effect.failure);
        return null;
    }
  }

  private settle(id: number): Reply<NetworkAnswer> | undefined {
    const reply = this.waiting.get(id)?.reply;
    this.waiting.delete(id);
    return reply;
  }

  private async activate(context: ActorContext<NetworkMessage>): Promise<AllocatorInput> {
    const { store, networkId, replica, activationTtlMs, time } = this.options;
    let fencing = -1;
    try {
      const taken = await Activation.take({
        store,
        time,
        kind: networkActorKind,
        id: networkId,
        replica,
        ttlMs: activationTtlMs,
        onLost: () => context.self.tell({ type: 'lost', fencing }),
      });
      if ('heldBy' in taken) return { type: 'heldElsewhere', holder: taken.heldBy };
      fencing = taken.fencing;
      this.activation = taken;
      this.options.onActive(true);
      return { type: 'activated', fence: taken.fence(), fencing };
    } catch (failure) {
      return { type: 'failed', failure };
    }
  }

  private leave(): void {
    if (this.activation === null) return;
    this.activation = null;
    this.options.onActive(false);
  }

  /** Best effort: if the release fails, the lease expires. */
  private async release(): Promise<void> {
    const { activation } = this;
    this.leave();
    await activation?.release().catch(() => undefined);
  }

  private async load(): Promise<AllocatorInput> {
    const { store, networkId } = this.options;
    const options: CallOptions = { timeoutMs: storeTimeoutMs };
    const actorKey = keys.actor(networkActorKind, networkId);
    try {
      const wanted = [keys.network(networkId), actorKey];
      const { kvs, revision } = await readKeys(store, wanted, options);
      const [network, actor] = kvs;
      const isCurrent = actor?.createRevision === this.activation?.fencing;
      if (network === undefined) return { type: 'loaded', content: null, isCurrent };
      const records = await readNetworkContent(store, { networkId, revision }, options);
      const content: NetworkContent = {
        network: fromStoredNetwork(parseValue(network)),
        networkRevision: network.modRevision,
        ...records,
      };
      return { type: 'loaded', content, isCurrent };
    } catch (failure) {
      return { type: 'failed', failure };
    }
  }

  /** Reads all keys at one revision. */
  private async reread(wanted: readonly string[]): Promise<AllocatorInput> {
    const { store } = this.options;
    try {
      const { kvs } = await readKeys(store, wanted, { timeoutMs: storeTimeoutMs });
      return { type: 'reread', found: kvs.filter((kv) => kv !== undefined) };
    } catch (failure) {
      return { type: 'failed', failure };
    }
  }

  private async commit({ compare, success, authors }: Transaction): Promise<AllocatorInput> {
    const request = { compare: [...compare], success: [...success], failure: [] };
    try {
      const onBehalf = onBehalfOf(
        [...this.waiting.values()].flatMap((waiter) => waiter.requestIds),
      );
      const options = { timeoutMs: storeTimeoutMs, onBehalf };
      const reply = await commitAuthored(this.options.store, request, options, authors);
      if (!reply.succeeded) return { type: 'rejected' };
      return { type: 'committed', revision: reply.revision };
    } catch (failure) {
      if (isRefused(failure)) return { type: 'refused', failure };
      return { type: 'unknownOutcome', mayBeDone: leavesOpen(SkeinError.from(failure)) };
    }
  }
}

/** True if the store has rejected the transaction for good, so repeating it is useless. */
function isRefused(thrown: unknown): boolean {
  const error = SkeinError.from(thrown);
  return error.code !== 'internal' && !asksForRetry(error) && !leavesOpen(error);
}
