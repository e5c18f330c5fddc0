// Attaches and detaches this host's endpoints at the registry, for all container runtimes. An attach has two steps, so that a runtime can
// continue with the addresses while the hosts program the endpoint. The caller chooses the endpoint's id, so every request can be repeated.

import {
  asksForRetry,
  attachOwnContract,
  describeOwnContract,
  detachOwnContract,
  enrolmentContract,
  leavesOpen,
  referenceSchema,
  SkeinError,
  withRetry,
  type EnrolledNetwork,
  type ReplyOf,
  type RequestOf,
  type ShareEndpoint,
  type ShareNetwork,
} from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { elapsed, type Time } from '@skein/basics';
import { FormerAddresses } from './former-addresses';
import type { Description } from './describe-endpoint';
import type { ClusterSide } from './runtime-plugin';

export type AttachRequest = Omit<RequestOf<typeof attachOwnContract>, 'host'>;
export type DetachRequest = Omit<RequestOf<typeof detachOwnContract>, 'host'>;
export type CommittedEndpoint = Pick<ShareEndpoint, 'id' | 'networkId' | 'addresses' | 'mac'>;
type AttachReply = ReplyOf<typeof attachOwnContract>;

/** How long a request is repeated while the cluster's services do not answer, as when they restart or change leaders. */
export interface TimeLimit {
  remainingMs(): number;
}

export const noLimit: TimeLimit = { remainingMs: () => Infinity };

export interface HostEndpointsOptions {
  readonly hostId: string;
  readonly time: Time;
  readonly logger: Logger;
}

/** Timeout of one request to the registry. */
const registryTimeoutMs = 7_500;
/** Requests end this long before their time limit, so that the runtime gets their error. */
const answerMs = 200;
/** Longer than a start of the agent or a change of leaders takes, and short enough for Docker, which is blocked while it waits. */
const outageMs = 10_000;
const sharePollMs = 200;
const busyPauseMs = 200;
const introduceWaitMs = 3_000;

export class HostEndpoints {
  readonly former: FormerAddresses;
  readonly #options: HostEndpointsOptions;
  readonly #reached: Promise<ClusterSide>;
  #resolveReached: (cluster: ClusterSide) => void = () => undefined;
  #cluster: ClusterSide | undefined;
  /** When the registry last answered, or the agent started. */
  #answeredAt: number;
  /** The registry's answers to attaches between their two steps, by the endpoint's id. Undefined if the answer was lost. */
  readonly #answers = new Map<string, Promise<AttachReply | undefined>>();
  /** Called when the share contains the endpoint of this id. */
  readonly #awaited = new Map<string, (endpoint: ShareEndpoint) => void>();

  constructor(options: HostEndpointsOptions) {
    this.#options = options;
    this.former = new FormerAddresses(options.time);
    this.#answeredAt = options.time.monotonicMs();
    this.#reached = new Promise((resolve) => (this.#resolveReached = resolve));
  }

  get isConnected(): boolean {
    return this.#cluster !== undefined;
  }

  /** How much longer the registry may be silent until that counts as an outage. 0 during an outage. */
  get untilOutageMs(): number {
    return Math.max(0, this.#answeredAt + outageMs - this.#options.time.monotonicMs());
  }

  /** A limit of `leastMs` that is extended up to `mostMs` while the registry answers: the cluster or this host is then only slow. */
  limitWhileAnswered(leastMs: number, mostMs: number): TimeLimit {
    const { time } = this.#options;
    const startMs = time.monotonicMs();
    return {
      remainingMs: () => {
        const spentMs = time.monotonicMs() - startMs;
        return Math.max(leastMs - spentMs, Math.min(mostMs - spentMs, this.untilOutageMs));
      },
    };
  }

  /** To be called with each answer of the registry. Returns true if it ends an outage. */
  answered(): boolean {
    const wasOutage = this.untilOutageMs === 0;
    this.#answeredAt = this.#options.time.monotonicMs();
    return wasOutage;
  }

  connect(side: ClusterSide): void {
    this.answered();
    this.#cluster = side;
    this.#resolveReached(side);
  }

  /** To be called when the share has changed. Returns true if an attach has waited for that. */
  shareChanged(): boolean {
    let isAwaited = false;
    for (const [id, resolve] of this.#awaited) {
      const endpoint = this.#cluster?.committed(id);
      if (endpoint === undefined) continue;
      resolve(endpoint);
      isAwaited = true;
    }
    return isAwaited;
  }

  /** Waits until the registry has sent this host's share, which has all its endpoints. */
  async list(idPrefix: string): Promise<ShareEndpoint[]> {
    const { hostId, time } = this.#options;
    const cluster = await this.#reached;
    while (!cluster.isShareKnown()) await elapsed(time, sharePollMs);
    return cluster
      .share()
      .endpoints.filter(({ host, id }) => host === hostId && id.startsWith(idPrefix));
  }

  /** A network on which this host has an endpoint. */
  network(networkId: string): ShareNetwork | undefined {
    return this.#cluster?.share().networks.find(({ id }) => id === networkId);
  }

  /** Asks the registry. Rejects with the reason if this host cannot attach to the network. */
  async findNetwork(network: string, limit: TimeLimit): Promise<EnrolledNetwork> {
    const body = { host: this.#options.hostId, network };
    if (!referenceSchema.safeParse(network).success) throw networkNotFound(network);
    const { networks } = await this.ask(
      ({ messenger }, timeoutMs) => messenger.request(enrolmentContract, body, { timeoutMs }),
      limit,
    ).catch((cause: unknown) => {
      if (SkeinError.from(cause).code !== 'invalid_request') throw cause;
      const message = 'The registry is too old to look up a network: upgrade the managers';
      throw new SkeinError('version_unsupported', message, { cause });
    });
    const [found] = networks;
    if (found === undefined) throw networkNotFound(network);
    return found;
  }

  /** The first step. Resolves when the endpoint is committed, which this host's share usually shows before the registry answers. */
  async attach(request: AttachRequest, limit: TimeLimit): Promise<CommittedEndpoint> {
    const { endpointId, network } = request;
    let mayTakeEffect = false;
    const answer = this.#askAttach(request, limit, () => (mayTakeEffect = true));
    const committed = new Promise<ShareEndpoint>((resolve) =>
      this.#awaited.set(endpointId, resolve),
    );
    try {
      const endpoint = await Promise.race([answer.then((reply) => reply.endpoint), committed]);
      if (request.addresses !== undefined) this.former.noteFixed(endpointId);
      this.#answers.set(
        endpointId,
        answer.catch(() => undefined),
      );
      return endpoint;
    } catch (thrown) {
      // The runtime will not mention this endpoint again.
      if (mayTakeEffect) void this.tryDetach(endpointId, network);
      throw thrown;
    } finally {
      this.#awaited.delete(endpointId);
    }
  }

  /**
   * The second step. Resolves when this host has the interface and the registry has waited for the other hosts (P6). If it rejects, the
   * endpoint stays attached.
   */
  async waitUntilPlugged(request: AttachRequest, limit: TimeLimit): Promise<void> {
    const { hostId } = this.#options;
    let reply = await this.#answers.get(request.endpointId);
    this.#answers.delete(request.endpointId);
    for (;;) {
      // Repeating the attach of an existing endpoint only waits for its hosts.
      const { behind, faults, hostFaults = [] } = reply ?? (await this.#askAttach(request, limit));
      const [fault] = faults;
      if (fault !== undefined) throw SkeinError.fromBody(fault);
      if (!behind.includes(hostId)) return;
      // A request of the registry to this host that has timed out is no fault of its kernel.
      const own = hostFaults.find((each) => each.host === hostId && !asksForRetry(each));
      if (own !== undefined) {
        throw new SkeinError('unavailable', `This host cannot join the network: ${own.message}`);
      }
      // A busy host without faults only needs more time.
      if (limit.remainingMs() < 2 * (busyPauseMs + answerMs)) {
        throw new SkeinError('unavailable', 'This host has not created the interface in time');
      }
      await elapsed(this.#options.time, busyPauseMs);
      reply = undefined;
    }
  }

  /**
   * For a network with rules: reports the names and labels of a container that has not started yet, and waits until the hosts know which
   * rules match it. Never rejects: the container then starts all the same, and is refused until its runtime reports it (P10).
   */
  async introduce(
    { id: endpointId, networkId: network }: Pick<CommittedEndpoint, 'id' | 'networkId'>,
    find: () => Promise<Partial<Description> | undefined>,
    limit: TimeLimit,
  ): Promise<void> {
    const { hostId: host, logger } = this.#options;
    try {
      const found = await find();
      if (found === undefined) return;
      const body = { ...found, host, network, endpointId, waitMs: introduceWaitMs };
      await this.ask(
        ({ messenger }, timeoutMs) => messenger.request(describeOwnContract, body, { timeoutMs }),
        limit,
      );
    } catch (thrown) {
      const facts = { endpoint: endpointId, fault: String(thrown) };
      logger.warn(facts, 'the labels of a container are not known before its start');
    }
  }

  /** Also succeeds if the endpoint does not exist. Waits up to `waitMs` until its addresses are free. Without a limit, tries once. */
  async detach(request: DetachRequest, limit?: TimeLimit): Promise<void> {
    const body = { host: this.#options.hostId, ...request };
    this.#answers.delete(request.endpointId);
    const cluster = await this.#reached;
    cluster.onDetach?.(request.endpointId);
    this.former.noteDetached(request.endpointId, cluster.committed(request.endpointId));
    await this.ask(
      ({ messenger }, timeoutMs) => messenger.request(detachOwnContract, body, { timeoutMs }),
      limit,
    );
  }

  /** Tries once, and returns whether it has succeeded. Each plugin searches for endpoints without a container, and then tries again. */
  async tryDetach(endpointId: string, network: string): Promise<boolean> {
    try {
      await this.detach({ endpointId, network, waitMs: 0 });
      return true;
    } catch (thrown) {
      const facts = { endpoint: endpointId, fault: String(thrown) };
      this.#options.logger.warn(facts, 'failed to release an endpoint: it is released later');
      return false;
    }
  }

  /** Waits until the cluster is reached, and sends a request that is safe to repeat. Without a limit, tries once. */
  async ask<T>(
    send: (cluster: ClusterSide, timeoutMs: number) => Promise<T>,
    limit?: TimeLimit,
  ): Promise<T> {
    const cluster = await this.#reached;
    if (limit === undefined) return send(cluster, registryTimeoutMs);
    const remainingMs = (): number => Math.floor(limit.remainingMs()) - answerMs;
    if (remainingMs() < 1)
      throw new SkeinError('unavailable', 'The cluster was not reached in time');
    return withRetry(() => send(cluster, Math.max(1, Math.min(registryTimeoutMs, remainingMs()))), {
      // A slow host counts as down until its next heartbeat arrives.
      mayRepeat: (error) => asksForRetry(error) || error.code === 'host_not_up',
      pause: (ms) => elapsed(this.#options.time, ms),
      // A last attempt without time would hide the error of the others.
      remainingMs: () => remainingMs() - answerMs,
    });
  }

  #askAttach(
    request: AttachRequest,
    limit: TimeLimit,
    onUnknownOutcome?: () => void,
  ): Promise<AttachReply> {
    const body = { host: this.#options.hostId, ...request };
    return this.ask(async ({ messenger }, timeoutMs) => {
      try {
        return await messenger.request(attachOwnContract, body, { timeoutMs });
      } catch (thrown) {
        if (leavesOpen(SkeinError.from(thrown))) onUnknownOutcome?.();
        const { preferredAddresses, ...older } = body;
        // Older registries refuse the field.
        if (preferredAddresses === undefined || SkeinError.from(thrown).code !== 'invalid_request')
          throw thrown;
        return this.#askAttach(older, limit, onUnknownOutcome);
      }
    }, limit);
  }
}

function networkNotFound(network: string): SkeinError {
  return new SkeinError('network_not_found', `Network '${network}' not found`);
}
