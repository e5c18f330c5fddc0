// One connection to NATS. The base class sends and receives over it.

import { setImmediate } from 'node:timers/promises';
import { errors, type NatsConnection } from '@nats-io/transport-node';
import type { Contract, ReplyOf, RequestOf } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import {
  followStatus,
  learnServers,
  listedServers,
  openConnection,
  pause,
  probe,
  type ConnectionStatus,
} from './connection';
import { Conversations } from './conversations';
import { Deadline } from './deadline';
import { silentLogger, type Logger } from './logger';
import { natsTransport } from './nats-transport';
import { isOwnAddress } from './own-address';
import type { RequestOptions } from './requester';
import { ServerChoice, type Reach } from './server-choice';
import { pingServer } from './server-pings';
import { ServerRoutes } from './server-routes';
import { schemasOf } from './service-protocol';
import type { NatsSettings } from './settings';
import { drainOrEnd } from './subscription';

/** How long a reconnection waits for pending replies, and the interval of its checks. */
const pendingTimeoutMs = 5_000;
const pendingPollMs = 5;
/** The same while a route is cut, when some replies never come. */
const urgentTimeoutMs = 250;

export class Messenger extends Conversations {
  readonly #connection: NatsConnection;
  readonly #listeners = new Set<(status: ConnectionStatus) => void>();
  #status: ConnectionStatus = 'connected';
  /** The number of this process's requests that wait for a reply. */
  #asking = 0;
  #drained: Promise<void> | undefined;

  private constructor(
    connection: NatsConnection,
    private readonly choice: ServerChoice,
    settings: NatsSettings,
    logger: Logger,
  ) {
    const { checkReplies, listing } = settings;
    super(
      natsTransport(connection, () => this.connected),
      { logger, checkReplies, listing },
    );
    this.#connection = connection;
  }

  /** Waits for the server for up to `settings.connectTimeoutMs`. Later it reconnects without a limit. Throws a SkeinError. */
  static async connect(settings: NatsSettings, logger: Logger = silentLogger): Promise<Messenger> {
    const choice = new ServerChoice({
      time: systemTime,
      isOwnAddress,
      probe: (server) => probe(settings, server),
      isOneOfMany: settings.isOneOfMany === true,
    });
    const connection = await openConnection(settings, logger, choice);
    const messenger = new Messenger(connection, choice, settings, logger);
    void followStatus(connection, logger, (status) => messenger.#changed(status));
    const stopPings = pingServer(
      {
        isConnected: () => messenger.connected,
        ping: () => connection.flush(),
        // While the connection drains, it refuses this and ends by itself.
        leave: () => void connection.reconnect().catch(() => undefined),
      },
      systemTime,
    );
    void connection.closed().then(stopPings);
    const routes = new ServerRoutes(connection);
    void choice.keep({
      isClosed: () => connection.isClosed(),
      servers: () =>
        settings.isOneOfMany
          ? listedServers(connection)
          : learnServers(connection, routes.advertised),
      current: () => {
        if (!messenger.connected) return undefined;
        void routes.learn();
        const { reach } = routes;
        return reach && { server: connection.getServer(), reach };
      },
      reconnect: (isUrgent) => messenger.reconnect(isUrgent ? urgentTimeoutMs : undefined),
    });
    return messenger;
  }

  /** Sends one request on a connection of its own. The timeout applies to connecting, and again to the request. */
  static async requestOnce<C extends Contract>(
    { timeoutMs, ...settings }: NatsSettings & { readonly timeoutMs: number },
    contract: C,
    body: RequestOf<C>,
  ): Promise<ReplyOf<C>> {
    const messenger = await Messenger.connect({ ...settings, connectTimeoutMs: timeoutMs });
    try {
      return await messenger.request(contract, body, { timeoutMs, retryUnavailable: true });
    } finally {
      // An error while closing does not change the answer.
      await messenger.drain().catch(() => undefined);
    }
  }

  get connected(): boolean {
    return this.#status === 'connected';
  }

  override request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options?: RequestOptions,
  ): Promise<ReplyOf<C>> {
    this.#asking += 1;
    return super.request(contract, body, options).finally(() => (this.#asking -= 1));
  }

  /** Calls back at each change of the connection. Returns a function that ends this. */
  onStatus(listener: (status: ConnectionStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Reconnects with the current credentials and keeps the subscriptions. First waits a while for pending replies. The server accepts this
   * process's replies only on the connection that received the request, and drops replies to it while it is away.
   */
  async reconnect(waitMs = pendingTimeoutMs): Promise<void> {
    const limit = Deadline.after(waitMs);
    const isBusy = () => this.#asking > 0 || this.services.some((service) => service.pending > 0);
    while (isBusy() && !limit.expired) await pause(pendingPollMs);
    if (!this.connected) return;
    // The client reports this only later, and discards the requests that it gets meanwhile.
    this.#changed('disconnected');
    await this.#connection.reconnect().catch((thrown: unknown) => {
      // The connection is being closed.
      this.logger.info({ error: String(thrown) }, 'failed to reconnect to NATS');
    });
  }

  /** The address of this process, as the server sees it. */
  get seenAddress(): string | undefined {
    return this.#connection.info?.client_ip;
  }

  /** The servers that the one on this machine has no route to, although others have. */
  get missingRoutes(): Reach {
    return this.choice.missingRoutes;
  }

  get serverVersion(): string | undefined {
    return this.#connection.info?.version;
  }

  /** As `nats://host:port`. */
  get servers(): { readonly all: string[]; readonly current: string | undefined } {
    const current = this.#connection.getServer();
    return {
      all: listedServers(this.#connection).map((server) => `nats://${server}`),
      current: current === '' ? undefined : `nats://${current}`,
    };
  }

  /** Replaces the servers to choose from, and leaves the current one if it is not among them. */
  async useServers(servers: readonly string[]): Promise<void> {
    const { current } = this.servers;
    this.#connection.setServers([...servers]);
    if (current !== undefined && !servers.includes(current)) await this.reconnect();
  }

  /**
   * Resolves when a server has all subscriptions. If the connection is lost meanwhile, it waits for the next one: NATS drops a client that
   * is too busy to answer pings, as a service is that starts on a slow machine.
   */
  async flush(): Promise<void> {
    for (;;) {
      try {
        return await this.#connection.flush();
      } catch (thrown) {
        if (!(thrown instanceof errors.RequestError)) throw thrown;
      }
    }
  }

  /**
   * Makes the schemas that `nats micro` shows. Without this, the first answer takes so long that the client may not wait for it.
   * Requests are answered between two contracts.
   */
  async prepareSchemas(): Promise<void> {
    for (const { contract } of this.services.flatMap((service) => service.endpoints())) {
      schemasOf(contract);
      await setImmediate();
    }
  }

  /** Stops all services, answers the requests that have arrived, sends all pending messages and closes the connection. */
  drain(): Promise<void> {
    this.#drained ??= this.#drain();
    return this.#drained;
  }

  async #drain(): Promise<void> {
    if (this.connected) await Promise.all(this.services.map((service) => service.stop()));
    if (this.#connection.isClosed()) return;
    await drainOrEnd(
      { time: systemTime, isConnected: () => this.connected },
      { drain: () => this.#connection.drain(), end: () => this.#connection.close() },
    );
  }

  #changed(status: ConnectionStatus): void {
    if (status === this.#status) return;
    this.#status = status;
    for (const listener of this.#listeners) listener(status);
  }
}
