// Sends commands to the network's actor: in this process, at another replica through the actor's own subject, or by activating the actor
// here if it is active nowhere. While the lease of a failed replica has not expired, the command waits. Commands can be repeated, so they
// may be sent twice.

import {
  actorCommandContract,
  actorReloadContract,
  SkeinError,
  undefinedIf,
  type actorBeliefContract,
  type AllocationRequest,
  type NetworkCommand,
  type ReplyOf,
} from '@skein/contracts';
import { ActorSystem, AskFailure, type ActorRef, type Reply as ActorReply } from '@skein/actor';
import { beliefDigests, entriesOfBucket, networkActorKind, type BeliefEntry } from '@skein/ipam';
import { causeOf, type Logger, type Messenger, type RequestContext } from '@skein/messaging';
import { replyOrThrow } from '@skein/store';
import type { Store } from '@skein/store-client';
import { elapsed, type Time } from '@skein/basics';
import { NetworkActor, type NetworkAnswer, type NetworkMessage } from './network-actor';
import { sendInBatches, unlessRestored } from './network-services';

export interface AddressRouterOptions {
  readonly store: Store;
  readonly messenger: Pick<Messenger, 'request'>;
  /** Makes an actor that is active here reachable under its own subjects. Returns a function that ends this. */
  readonly serveActor: (networkId: string) => () => unknown;
  /** Returns the id of the network with this name or id. Throws `network_not_found`. */
  readonly networkIdOf: (reference: string, context: RequestContext) => Promise<string>;
  readonly replica: string;
  readonly restMs: number;
  readonly activationTtlMs: number;
  readonly logger: Logger;
  readonly time: Time;
}

type Reply = ReplyOf<typeof actorCommandContract>;

/** Time between two attempts to find the actor while the replica that holds it does not answer. */
const pollMs = 100;
/**
 * A replica that has just failed may still appear as subscribed. After this time the request is sent again, or another replica activates
 * the actor.
 */
const forwardTimeoutMs = 1_000;
const maxCachedNames = 4_096;

const renewTimeoutMs = 1_000;
/** For a question to the actor that writes nothing. */
const askTimeoutMs = 2_000;
/** Errors of another replica that mean that the actor is not active there, or that the replica does not answer. */
const notActiveThere = ['unavailable', 'fenced', 'deadline_exceeded', 'unknown_outcome'] as const;
/** Maximum number of commands that wait for one network. */
const mailboxLimit = 8_192;

export class AddressRouter {
  private readonly system: ActorSystem;
  private readonly active = new Map<string, () => unknown>();
  private readonly ids = new Map<string, string>();

  constructor(private readonly options: AddressRouterOptions) {
    const { logger, time } = options;
    this.system = new ActorSystem({
      timers: { schedule: (ms, run) => time.after(ms, run) },
      onFailure: ({ address, fault, outcome }) =>
        logger.error({ actor: address, fault: String(fault), outcome }, 'actor failed'),
    });
  }

  get restMs(): number {
    return this.options.restMs;
  }

  /**
   * Resolves when the command is committed. A cached name may by now belong to another network, so an unknown network is looked up once
   * more.
   */
  async command(
    { network: reference, command }: { network: string; command: NetworkCommand },
    context: RequestContext,
  ): Promise<Reply> {
    const cached = this.active.has(reference) ? reference : this.ids.get(reference);
    if (cached !== undefined) {
      try {
        return await this.route(cached, command, context);
      } catch (thrown) {
        if (SkeinError.from(thrown).code !== 'network_not_found') throw thrown;
        this.ids.delete(reference);
      }
    }
    const networkId = await this.options.networkIdOf(reference, context);
    if (this.ids.size >= maxCachedNames) this.ids.clear();
    this.ids.set(reference, networkId);
    return this.route(networkId, command, context);
  }

  async allocate(
    { network, requests }: { network: string; requests: AllocationRequest[] },
    context: RequestContext,
  ) {
    const cause = causeOf(context, this.options.time);
    const command = { kind: 'allocate', requests, cause } as const;
    const { allocations = [], revision } = await this.command({ network, command }, context);
    return { allocations, revision };
  }

  async release(
    { network, endpointIds }: { network: string; endpointIds: string[] },
    context: RequestContext,
  ) {
    const cause = causeOf(context, this.options.time);
    const command = { kind: 'release', endpointIds, cause } as const;
    const { released = 0, revision } = await this.command({ network, command }, context);
    return { released, revision };
  }

  /**
   * To be called when the network's record was changed without its actor. The actor, wherever it is active, then reads the state again. It
   * would notice the change before its next commit, but an audit would report a difference until then.
   */
  async renew(network: string): Promise<void> {
    const options = { instance: network, timeoutMs: renewTimeoutMs };
    // An inactive actor has no state to refresh.
    await this.options.messenger
      .request(actorReloadContract, { network }, options)
      .catch(() => undefined);
  }

  /**
   * To be called when the network has got or lost service addresses, or a family. Never rejects: the change is committed, and the
   * registry finishes what is left.
   */
  async settleServices(network: string, context: RequestContext): Promise<void> {
    const { time, logger } = this.options;
    const common = { cause: causeOf(context, time), conditions: [unlessRestored] };
    await sendInBatches({ kind: 'settleServices', ...common }, (command) =>
      this.command({ network, command }, context),
    ).catch((thrown: unknown) => {
      logger.warn({ network, error: String(thrown) }, 'failed to update the addresses of services');
    });
  }

  /** Ends all activations, so that other replicas can take over immediately. */
  async stop(): Promise<void> {
    await this.system.stop();
  }

  private async route(
    networkId: string,
    command: NetworkCommand,
    context: RequestContext,
  ): Promise<Reply> {
    for (;;) {
      const local = this.system.find<NetworkMessage>(networkActorKind, networkId);
      if (local === undefined) {
        const reply = await this.forward(networkId, command, context);
        if (reply !== undefined) return reply;
      }
      const answer = await this.askLocal(networkId, command, context);
      if (answer !== null && 'outcome' in answer) return wireReply(answer);
      if (answer !== null) {
        const reply = await this.forward(networkId, command, context);
        if (reply !== undefined) return reply;
      }
      await this.waitBeforeRetry(networkId, command, answer, context);
    }
  }

  /** Undefined if the actor is not active at another replica, or that replica does not answer. */
  private async forward(
    instance: string,
    command: NetworkCommand,
    context: RequestContext,
  ): Promise<Reply | undefined> {
    const options = { instance, context, timeoutMs: forwardTimeoutMs };
    return this.options.messenger
      .request(actorCommandContract, { network: instance, command }, options)
      .catch(undefinedIf(...notActiveThere));
  }

  /** Null if the actor stopped before it answered, or is being activated or deactivated. */
  private async askLocal(
    networkId: string,
    command: NetworkCommand,
    { deadline, requestId, alsoFor = [] }: RequestContext,
  ): Promise<NetworkAnswer | null> {
    const requestIds = [requestId, ...alsoFor];
    const timeoutMs = deadline.remainingMs();
    if (timeoutMs <= 0) throw timedOut(networkId, command);
    const deadlineMs = this.options.time.monotonicMs() + timeoutMs;
    try {
      return await this.actor(networkId).ask<NetworkAnswer>(
        (reply) => ({ type: 'submit', command, deadlineMs, requestIds, reply }),
        { timeoutMs },
      );
    } catch (thrown) {
      return nullIfStopped(thrown, () => timedOut(networkId, command));
    }
  }

  private actor(networkId: string): ActorRef<NetworkMessage> {
    const known = this.system.find<NetworkMessage>(networkActorKind, networkId);
    if (known !== undefined) return known;
    const { store, replica, restMs, activationTtlMs, time } = this.options;
    const onActive = (isActive: boolean): void => this.setActive(networkId, isActive);
    const create = (): NetworkActor =>
      new NetworkActor({ store, networkId, replica, restMs, activationTtlMs, onActive, time });
    return this.system.spawn<NetworkMessage>(networkActorKind, networkId, create, { mailboxLimit });
  }

  private setActive(networkId: string, isActive: boolean): void {
    this.active.get(networkId)?.();
    if (isActive) this.active.set(networkId, this.options.serveActor(networkId));
    else this.active.delete(networkId);
  }

  async belief(
    networkId: string,
    bucket: number | undefined,
  ): Promise<ReplyOf<typeof actorBeliefContract>> {
    const { replica } = this.options;
    const believed = await this.askIfHere<BeliefEntry[] | null>(networkId, (reply) => ({
      type: 'inspect',
      reply,
    }));
    if (believed == null) return { replica, isSettled: false, digests: [] };
    const digests = beliefDigests(believed);
    if (bucket === undefined) return { replica, isSettled: true, digests };
    const entries = entriesOfBucket(believed, bucket).map(([at, revision]) => [at, revision]);
    return { replica, isSettled: true, digests, entries: entries as [string, number][] };
  }

  async reload(networkId: string): Promise<{ replica: string }> {
    await this.askIfHere<null>(networkId, (reply) => ({ type: 'reload', reply }));
    return { replica: this.options.replica };
  }

  /** Null if the actor is not in this process, or stopped before it answered. */
  private async askIfHere<Answer>(
    networkId: string,
    message: (reply: ActorReply<Answer>) => NetworkMessage,
  ): Promise<Answer | null> {
    const actor = this.system.find<NetworkMessage>(networkActorKind, networkId);
    if (actor === undefined) return null;
    return actor
      .ask<Answer>(message, { timeoutMs: askTimeoutMs })
      .catch((thrown: unknown) => nullIfStopped(thrown, () => timedOut(networkId)));
  }

  /** Answers another replica, which continues its search if the actor is no longer here. */
  async answerLocally(
    networkId: string,
    command: NetworkCommand,
    context: RequestContext,
  ): Promise<Reply> {
    const answer = await this.askLocal(networkId, command, context);
    if (answer !== null && 'outcome' in answer) return wireReply(answer);
    const facts = { network: networkId };
    throw new SkeinError('fenced', 'The actor is no longer active on this replica', { facts });
  }

  private async waitBeforeRetry(
    networkId: string,
    command: NetworkCommand,
    answer: NetworkAnswer | null,
    { deadline }: RequestContext,
  ): Promise<void> {
    if (deadline.remainingMs() <= pollMs) {
      const holder = answer !== null && 'holder' in answer ? answer.holder : undefined;
      throw timedOut(networkId, command, holder);
    }
    await elapsed(this.options.time, pollMs);
  }
}

function nullIfStopped(thrown: unknown, timeout: () => SkeinError): null {
  if (!(thrown instanceof AskFailure)) throw thrown;
  if (thrown.code === 'stopped') return null;
  if (thrown.code === 'timed_out') throw timeout();
  if (thrown.code === 'failed') throw new SkeinError('internal', 'The network’s actor failed');
  throw new SkeinError('overloaded', 'Too many pending requests for this network');
}

/**
 * The actor may still commit the command, so the outcome is unknown. Address requests are the exception: repeating one gives the same
 * addresses.
 */
function timedOut(networkId: string, command?: NetworkCommand, holder?: string): SkeinError {
  const facts = { network: networkId, ...(holder === undefined ? {} : { holder }) };
  const isRepeatable = command === undefined || ['allocate', 'release'].includes(command.kind);
  const code = isRepeatable ? 'deadline_exceeded' : 'unknown_outcome';
  return new SkeinError(code, 'The network’s actor did not answer in time', { facts });
}

function wireReply(answer: Extract<NetworkAnswer, { outcome: unknown }>): Reply {
  const { kind: _, ...reply } = replyOrThrow(answer.outcome);
  return { ...reply, revision: answer.revision };
}
