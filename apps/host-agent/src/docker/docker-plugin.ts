// Docker's network plugin on one host: executes the decisions of the plugin core at the registry and saves the plugin's state. Its
// socket is open before the cluster is reached: calls that need only the saved state are answered, the others wait.

import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import {
  attachOwnContract,
  declareNetworkContract,
  detachOwnContract,
  leavesOpen,
  SkeinError,
  type ReplyOf,
  type RequestOf,
  type Share,
  type ShareEndpoint,
} from '@skein/contracts';
import type { Deadline, Logger, Messenger } from '@skein/messaging';
import { systemTime } from '@skein/time';
import {
  PluginCore,
  type Action,
  type Attached,
  type AttachOrder,
  type Call,
  type Declaration,
  type Hold,
  type KnownNetwork,
} from './plugin-core';
import { PluginStateFile } from './plugin-state-file';
import { EngineLink } from './engine-link';
import { Enrolment } from './enrolment';
import { PluginServer } from './plugin-server';

export interface DockerPluginOptions {
  readonly hostId: string;
  /** Socket for the engine's plugin calls. */
  readonly pluginSocket: string;
  /** Socket of the engine's API, which is not used if this is absent. */
  readonly dockerSocket?: string | undefined;
  readonly stateDir: string;
  readonly onStop?: () => void;
  readonly logger: Logger;
}

/** What the plugin needs from the agent once the cluster is reached. */
export interface ClusterSide {
  readonly messenger: Messenger;
  /** This host's current share. */
  readonly share: () => Share;
  /** Whether the registry has sent this host its share. */
  readonly isShareKnown: () => boolean;
  /** An endpoint of this host's share. It is committed, but perhaps not programmed yet. */
  readonly committed: (endpointId: string) => ShareEndpoint | undefined;
  /** Called with the id of a network that is about to get an endpoint on this host. */
  readonly onExpected: (networkId: string) => void;
}

interface ReachedCluster extends ClusterSide {
  readonly enrolment: Enrolment;
  readonly engine: EngineLink | undefined;
}

type AttachReply = ReplyOf<typeof attachOwnContract>;

/** Time limit of a call. The engine has no timeout for plugins of this kind, and holds a lock during the call. */
const callLimitMs = 9_000;
/**
 * Time limit of a call before the cluster is reached. An engine that boots tries to start its containers only once, and managers that
 * lost power at the same time need longer to boot than a host. But the engine answers no requests until this is over.
 */
const bootLimitMs = 120_000;
const retryMs = 200;
/** Timeout of a request to the registry. Below `callLimitMs`, when the plugin's server gives up. */
const registryTimeoutMs = 7_500;
/** How long the registry waits until the hosts of the network have programmed the endpoint. */
const programWaitMs = 3_000;
/** How long the registry may take to free the addresses of a detached endpoint. */
const leavingMs = 15_000;
/** How many times a call is passed to the plugin core. */
const maxRounds = 6;

export class DockerPlugin {
  readonly #options: DockerPluginOptions;
  readonly #server: PluginServer;
  readonly #file: PluginStateFile;
  readonly #plugin: PluginCore;
  readonly #reached: Promise<ReachedCluster>;
  #resolveReached: (cluster: ReachedCluster) => void = () => undefined;
  #cluster: ReachedCluster | undefined;
  /** Endpoints that were just detached. Their addresses are free only when this host has removed the interface. */
  readonly #leaving = new Set<Hold>();
  /** Attaches in progress, by the endpoint's id. */
  readonly #attaching = new Map<string, Promise<unknown>>();
  /** Committed attaches that hosts are still programming, by the endpoint's id. */
  readonly #settling = new Map<string, Promise<AttachReply>>();
  /** Called when the share contains the endpoint of this id. */
  readonly #awaited = new Map<string, (endpoint: ShareEndpoint) => void>();

  constructor(options: DockerPluginOptions) {
    const { logger, pluginSocket: socket, stateDir } = options;
    this.#options = options;
    this.#file = new PluginStateFile(stateDir);
    this.#plugin = new PluginCore(this.#file.read(logger));
    this.#reached = new Promise((resolve) => (this.#resolveReached = resolve));
    this.#server = new PluginServer({
      socket,
      limitMs: () => (this.#cluster === undefined ? bootLimitMs : callLimitMs),
      answer: (call, deadline) => this.#answer(call, deadline),
      logger,
    });
  }

  /** Identifies the list of networks that this host may attach to. Sent with heartbeats. */
  get enrolmentMark(): string {
    return this.#cluster?.enrolment.mark ?? '';
  }

  start(): Promise<void> {
    return this.#server.start();
  }

  /** To be called when the registry has registered or refused this boot of the host. Later calls have no effect. */
  async connect(side: ClusterSide): Promise<void> {
    if (this.#cluster !== undefined) return;
    const { hostId, logger } = this.#options;
    const enrolment = new Enrolment({
      hostId,
      messenger: side.messenger,
      logger,
      joined: () => side.share().networks,
      onChange: () => this.#cluster?.engine?.compare(),
    });
    this.#cluster = { ...side, enrolment, engine: this.#linkTo(side, enrolment) };
    // First, because the waiting calls may request the same addresses.
    await Promise.all(this.#plugin.postponed().map(({ id, network }) => this.#detach(id, network)));
    this.#resolveReached(this.#cluster);
    this.#cluster.engine?.start();
  }

  followEnrolment(): void {
    this.#cluster?.enrolment.follow();
  }

  async stop(): Promise<void> {
    this.#options.onStop?.();
    await this.#cluster?.engine?.stop();
    await this.#server.stop();
    this.#file.close(this.#plugin.pluginState);
  }

  /** To be called when the share has changed. A call is answered when its endpoint is committed; returns true if one is. */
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

  #linkTo({ messenger, share, isShareKnown }: ClusterSide, enrolment: Enrolment) {
    const { hostId, logger, dockerSocket: socket } = this.#options;
    if (socket === undefined) return undefined;
    return new EngineLink({
      ...{ hostId, socket, messenger, logger, enrolment },
      pluginState: this.#plugin.pluginState,
      share: () => (isShareKnown() ? share() : undefined),
      release: (id, network) => this.#detach(id, network),
      save: () => this.#file.write(this.#plugin.pluginState),
    });
  }

  /** Rejects with the error text for the engine, which begins with the error code. */
  async #answer(call: Call, deadline: Deadline): Promise<object> {
    try {
      const body = await this.#execute(call, deadline);
      this.#file.write(this.#plugin.pluginState);
      return body;
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      throw new Error(`${code}: ${message}`, { cause: thrown });
    }
  }

  async #execute(call: Call, deadline: Deadline): Promise<object> {
    let isFresh = false;
    for (let round = 0; round < maxRounds; round += 1) {
      const action = this.#plugin.handle(call, {
        find: (reference) => this.#find(reference),
        newId: newEndpointId(),
        isAttaching: (id) => this.#attaching.has(id),
        nowMs: systemTime.monotonicMs(),
        isFresh,
      });
      const body = await this.#act(action, deadline);
      if (body !== null) return body;
      if (action.kind === 'ask' || action.kind === 'declare') isFresh = true;
    }
    throw new SkeinError(
      'unavailable',
      `${call.method} was not completed after ${maxRounds} attempts`,
    );
  }

  #find(reference: string): KnownNetwork | undefined {
    return this.#cluster?.enrolment.find(reference);
  }

  /** Returns the body of the reply, or null if the call must be passed to the plugin core again. */
  async #act(action: Action, deadline: Deadline): Promise<object | null> {
    switch (action.kind) {
      case 'reply':
        return action.body;
      case 'refuse':
        throw new SkeinError(action.code, action.message);
      case 'ask':
        await this.#askCluster(deadline, ({ enrolment }) => enrolment.refresh());
        return null;
      case 'wait':
        await this.#attaching.get(action.id)?.catch(() => undefined);
        return null;
      case 'plug':
        await this.#plug(action.id, deadline);
        return null;
      case 'declare':
        await this.#declare(action.network, deadline);
        return null;
      case 'attach':
        return this.#act(await this.#attach(action.order, deadline), deadline);
      case 'detach':
        await this.#detach(action.id, action.network);
        return action.body;
    }
  }

  /** Waits until the cluster is reached, and retries while its services do not answer: while it starts, or changes leaders. */
  async #askCluster<T>(
    deadline: Deadline,
    ask: (cluster: ReachedCluster) => Promise<T>,
  ): Promise<T> {
    const cluster = await this.#reached;
    for (;;) {
      if (deadline.expired)
        throw new SkeinError('unavailable', 'the cluster was not reached in time');
      try {
        return await ask(cluster);
      } catch (thrown) {
        const error = SkeinError.from(thrown);
        const isUnserved = error.code === 'unavailable' && !leavesOpen(error);
        if (!isUnserved || deadline.remainingMs() < 2 * retryMs) throw thrown;
        await pause(retryMs);
      }
    }
  }

  async #attach(order: AttachOrder, deadline: Deadline): Promise<Action> {
    // After a restart, the agent finds the endpoint's id in the file and does not attach a second endpoint.
    this.#file.write(this.#plugin.pluginState);
    const attaching = this.#tryAttach(order, deadline);
    this.#attaching.set(order.id, attaching);
    try {
      const attached = await attaching;
      return this.#plugin.attached(order, attached, (reference) => this.#find(reference));
    } catch (thrown) {
      this.#plugin.failed(order);
      // The engine will not mention this endpoint again, so it is detached in case the attach takes effect.
      if (leavesOpen(SkeinError.from(thrown))) void this.#detach(order.id, order.network);
      throw thrown;
    } finally {
      this.#attaching.delete(order.id);
    }
  }

  /**
   * Resolves when the endpoint is committed, which this host's share usually shows first. The engine continues while the hosts program
   * the endpoint, and waits for them when it joins the endpoint to the sandbox (P6).
   */
  async #tryAttach(
    { id, network, mac, addresses, ranges, instead }: AttachOrder,
    deadline: Deadline,
  ): Promise<Attached> {
    if (instead !== undefined) {
      // Its addresses are needed again immediately. They are free when this host has removed the interface.
      await this.#settling.get(instead)?.catch(() => undefined);
      await this.#askCluster(deadline, () => this.#askDetach(instead, network, programWaitMs));
    }
    if (addresses !== undefined) await this.#waitUntilFree(network, addresses, deadline);
    const more = {
      ...(mac === undefined ? {} : { mac }),
      ...(addresses === undefined ? {} : { addresses: [...addresses] }),
      ...(ranges === undefined ? {} : { ranges: [...ranges] }),
    };
    const settling = this.#askAttach({ endpointId: id, network, ...more }, deadline);
    const committed = new Promise<ShareEndpoint>((resolve) => this.#awaited.set(id, resolve));
    try {
      const first = await Promise.race([settling, committed]);
      if ('endpoint' in first) {
        const { endpoint } = first;
        return { ...endpoint, isPlugged: this.#isPlugged(first) };
      }
      this.#settle(id, settling);
      return { ...first, isPlugged: false };
    } finally {
      this.#awaited.delete(id);
    }
  }

  /** A container with a fixed address requests it again at once when it restarts. Repeating a detach only waits for the release. */
  async #waitUntilFree(
    network: string,
    wanted: readonly string[],
    deadline: Deadline,
  ): Promise<void> {
    for (const hold of this.#leaving) {
      const isWanted = hold.addresses.some((text) => wanted.includes(text.split('/')[0] ?? ''));
      if (hold.network !== network || !isWanted) continue;
      await this.#askCluster(deadline, () => this.#askDetach(hold.id, network, programWaitMs));
      this.#leaving.delete(hold);
    }
  }

  #settle(id: string, settling: Promise<AttachReply>): void {
    this.#settling.set(id, settling);
    settling
      .then((reply) => {
        if (this.#isPlugged(reply)) this.#plugin.plugged(id);
      })
      .catch((thrown: unknown) => {
        this.#options.logger.warn(
          { endpoint: id, fault: String(thrown) },
          'no answer to an attach: it is repeated when the container joins',
        );
      })
      .finally(() => this.#settling.delete(id));
  }

  #isPlugged({ behind, faults }: AttachReply): boolean {
    return faults.length === 0 && !behind.includes(this.#options.hostId);
  }

  #askAttach(
    asked: Pick<
      RequestOf<typeof attachOwnContract>,
      'endpointId' | 'network' | 'mac' | 'addresses' | 'ranges'
    >,
    deadline: Deadline,
  ): Promise<AttachReply> {
    const { hostId: host } = this.#options;
    const request = { host, engine: 'docker', waitMs: programWaitMs, ...asked } as const;
    return this.#askCluster(deadline, ({ messenger, onExpected }) => {
      onExpected(asked.network);
      return messenger.request(attachOwnContract, request, { timeoutMs: registryTimeoutMs });
    });
  }

  /** Waits until this host has the interface. Repeating the attach of an existing endpoint only waits for its hosts. */
  async #plug(id: string, deadline: Deadline): Promise<void> {
    const { hostId } = this.#options;
    const network = this.#plugin.pluginState.holds.get(id)?.network;
    if (network === undefined) return;
    const settled = await this.#settling.get(id)?.catch(() => undefined);
    const isDone = settled !== undefined && this.#isPlugged(settled);
    const { behind, faults } = isDone
      ? settled
      : await this.#askAttach({ endpointId: id, network }, deadline);
    const [fault] = faults;
    if (fault !== undefined) {
      throw new SkeinError('unavailable', `failed to create the interface: ${fault.message}`);
    }
    if (behind.includes(hostId)) {
      throw new SkeinError('unavailable', 'this host has not created the interface in time');
    }
    this.#plugin.plugged(id);
  }

  /** Never fails for the engine: an endpoint that cannot be released now is found later by the search for orphans. */
  async #detach(id: string, network: string): Promise<void> {
    const hold = this.#plugin.pluginState.holds.get(id);
    if (hold !== undefined) {
      this.#leaving.add(hold);
      setTimeout(() => this.#leaving.delete(hold), leavingMs).unref();
    }
    if (this.#cluster === undefined) {
      this.#plugin.postpone(id);
      return;
    }
    try {
      await this.#askDetach(id, network);
      this.#plugin.detached(id);
    } catch (thrown) {
      const fault = String(thrown);
      this.#options.logger.warn(
        { endpoint: id, fault },
        'failed to release an endpoint: it is released later',
      );
    }
  }

  /** By default, does not wait until the hosts have removed the endpoint. */
  async #askDetach(endpointId: string, network: string, waitMs = 0): Promise<void> {
    const { hostId: host } = this.#options;
    const request = { host, network, endpointId, waitMs };
    const timeoutMs = registryTimeoutMs;
    await this.#cluster?.messenger.request(detachOwnContract, request, { timeoutMs });
  }

  async #declare({ name, internal, subnets }: Declaration, deadline: Deadline): Promise<void> {
    const { hostId: host } = this.#options;
    const network = {
      name,
      internal,
      subnets: subnets.map(({ reserved, ...rest }) => ({
        ...rest,
        ...(reserved === undefined ? {} : { reserved: { ...reserved } }),
      })),
    };
    await this.#askCluster(deadline, async ({ messenger, enrolment }) => {
      const timeoutMs = registryTimeoutMs;
      await messenger.request(declareNetworkContract, { host, network }, { timeoutMs });
      await enrolment.refresh();
    });
  }
}

/** Valid in keys and subjects. */
function newEndpointId(): string {
  return `d${randomBytes(10).toString('hex')}`;
}
