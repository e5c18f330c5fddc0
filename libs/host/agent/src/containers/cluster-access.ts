// How the plugins of container runtimes reach the cluster: when they may ask it, for how long a request is repeated, and what a runtime is
// told during an outage.

import { atMost, elapsed } from '@skein/basics';
import {
  asksForRetry,
  enrolmentContract,
  referenceSchema,
  SkeinError,
  withRetry,
  type AgentFault,
  type EnrolledNetwork,
  type Share,
  type ShareEndpoint,
} from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import type { ManagerLink } from '../managers/manager-link';
import type { Description, TakenName } from '../managers/describe-endpoint';
import type { Needs } from '../needs';

/** What plugins need from the agent once it has a share, or the registry has answered. */
export interface ClusterSide {
  readonly messenger: Pick<Messenger, 'request'>;
  /** This host's current share. */
  readonly share: () => Share;
  /** Whether the registry has sent this host its share, or the host runs from its saved one. */
  readonly isShareKnown: () => boolean;
  /** An endpoint of this host's share. It may not be programmed yet. */
  readonly committed: (endpointId: string) => ShareEndpoint | undefined;
  /** What this host could not program. */
  readonly faults: () => readonly AgentFault[];
  /** Tells what a runtime knows about a container. It also takes effect without a manager. */
  readonly describe: (description: Description) => Promise<TakenName[]>;
}

/** How long a request is repeated while the cluster's services do not answer, as when they restart or change leaders. */
export interface TimeLimit {
  remainingMs(): number;
}

export const noLimit: TimeLimit = { remainingMs: () => Infinity };

export interface ClusterAccessOptions extends Needs<'hostId' | 'time'> {
  readonly link: Pick<ManagerLink, 'isUp' | 'untilOutageMs'>;
  readonly heartbeats: { readonly isDrained: boolean };
  readonly savedStart: { readonly withinMs: number };
  /** Spreads the repetitions of requests. Default: `Math.random`. */
  readonly random?: (() => number) | undefined;
}

/** Timeout of one request to the registry. */
export const registryTimeoutMs = 7_500;
/** Requests end this long before their time limit, so that the runtime gets their error. */
export const answerMs = 200;

export class ClusterAccess {
  /** Resolves when `connect` is called. */
  readonly reached: Promise<void>;
  /** While the host shuts down, no report of a runtime puts a container back into its services. */
  isHostStopping = false;
  #resolveReached = (): void => undefined;
  #isConnected = false;

  constructor(
    private readonly side: ClusterSide,
    private readonly options: ClusterAccessOptions,
  ) {
    this.reached = new Promise((resolve) => (this.#resolveReached = resolve));
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  get hasManager(): boolean {
    return this.options.link.isUp;
  }

  get isDrained(): boolean {
    return this.options.heartbeats.isDrained;
  }

  /** How much longer the registry may be silent until that counts as an outage. 0 during an outage. */
  get untilOutageMs(): number {
    return this.options.link.untilOutageMs;
  }

  /** A limit of `leastMs` that is extended up to `mostMs` while the registry answers: the cluster or this host is then only slow. */
  limitWhileAnswered(leastMs: number, mostMs: number): TimeLimit {
    const { time } = this.options;
    const startMs = time.monotonicMs();
    return {
      remainingMs: () => {
        const spentMs = time.monotonicMs() - startMs;
        return Math.max(leastMs - spentMs, Math.min(mostMs - spentMs, this.untilOutageMs));
      },
    };
  }

  /** To be called when the host has a share, or the registry has registered or refused it. */
  connect(): void {
    this.#isConnected = true;
    this.#resolveReached();
  }

  /** Waits for `connect`. Throws `unavailable` during an outage: the host has no saved state then, or must not use it. */
  async demandConnected(): Promise<void> {
    const { time, savedStart } = this.options;
    if (!this.#isConnected)
      await atMost(time, Math.max(savedStart.withinMs, this.untilOutageMs), this.reached);
    if (!this.#isConnected) throw noManager('this host has no saved state to run from');
  }

  /** Waits until the cluster is reached, and sends a request that is safe to repeat. Without a limit, tries once. Gives up when an outage begins. */
  async ask<T>(
    send: (cluster: ClusterSide, timeoutMs: number) => Promise<T>,
    limit?: TimeLimit,
  ): Promise<T> {
    await this.demandConnected();
    if (this.untilOutageMs === 0) throw noManager('this needs one');
    const cluster = this.side;
    if (limit === undefined) return send(cluster, registryTimeoutMs);
    const remainingMs = (): number => Math.floor(limit.remainingMs()) - answerMs;
    if (remainingMs() < 1)
      throw new SkeinError('unavailable', 'The cluster was not reached in time');
    return withRetry(() => send(cluster, Math.max(1, Math.min(registryTimeoutMs, remainingMs()))), {
      // A slow host counts as down until its next heartbeat arrives.
      mayRepeat: (error) =>
        this.untilOutageMs > 0 && (asksForRetry(error) || error.code === 'host_not_up'),
      pause: (ms) => elapsed(this.options.time, ms),
      ...(this.options.random && { random: this.options.random }),
      // A last attempt without time would hide the error of the others.
      remainingMs: () => remainingMs() - answerMs,
    });
  }

  /** Asks the registry. Rejects with the reason if this host cannot attach to the network. */
  async findNetwork(network: string, limit: TimeLimit): Promise<EnrolledNetwork> {
    const body = { host: this.options.hostId, network };
    if (!referenceSchema.safeParse(network).success) throw networkNotFound(network);
    const { networks } = await this.ask(
      ({ messenger }, timeoutMs) => messenger.request(enrolmentContract, body, { timeoutMs }),
      limit,
    );
    const [found] = networks;
    if (found === undefined) throw networkNotFound(network);
    return found;
  }
}

function noManager(reason: string): SkeinError {
  return new SkeinError(
    'unavailable',
    `Skein's cluster does not answer, and ${reason}: see 'skein doctor'`,
  );
}

export function newContainerRefused(): SkeinError {
  return noManager(
    'this host has no spare address for a new container. Start it again when a manager is back',
  );
}

function networkNotFound(network: string): SkeinError {
  return new SkeinError('network_not_found', `Network '${network}' not found`);
}
