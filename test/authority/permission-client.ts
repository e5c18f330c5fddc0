// A NATS connection with any credential that checks whether the server allows or denies subscriptions and messages.

import { connect, errors, type Msg, type NatsConnection } from '@nats-io/transport-node';
import type { NatsCredentials } from '@skein/messaging';
import { signIn } from '../../libs/messages/messaging/src/sign-in';

export interface PermissionClientOptions {
  readonly servers: string;
  readonly credentials: NatsCredentials;
  readonly inboxPrefix: string;
}

const timeoutMs = 3_000;

export class PermissionClient {
  /** `publish <subject>` and `subscription <subject>`, as reported by the server. */
  readonly denied = new Set<string>();
  /** The messages of all subscriptions. */
  readonly received: Msg[] = [];

  private constructor(readonly connection: NatsConnection) {
    void this.#follow();
  }

  static async connect({
    servers,
    credentials,
    inboxPrefix,
  }: PermissionClientOptions): Promise<PermissionClient> {
    const authenticator = signIn(credentials);
    const settings = { servers, authenticator, inboxPrefix, reconnect: false };
    return new PermissionClient(await connect(settings));
  }

  /** Whether the server allowed the subscription. */
  async canSubscribe(subject: string): Promise<boolean> {
    const subscription = this.connection.subscribe(subject, {
      callback: (fault, message) => {
        if (fault === null) this.received.push(message);
      },
    });
    const isDenied = await this.#settled(`subscription ${subject}`);
    if (!isDenied) return true;
    subscription.unsubscribe();
    return false;
  }

  /** Whether the server allowed the message. */
  async canPublish(subject: string, body: unknown = {}): Promise<boolean> {
    this.connection.publish(subject, JSON.stringify(body));
    return !(await this.#settled(`publish ${subject}`));
  }

  /** The body of the answer, which has a code if the request was refused. */
  async ask(subject: string, body: unknown): Promise<Record<string, unknown>> {
    const reply = await this.connection.request(subject, JSON.stringify(body), {
      timeout: timeoutMs,
    });
    return JSON.parse(reply.string()) as Record<string, unknown>;
  }

  close(): Promise<void> {
    return this.connection.close();
  }

  /**
   * The server's denial arrives before its answer to the flush, but the client reports it a few
   * event loop iterations later.
   */
  async #settled(what: string): Promise<boolean> {
    // The flush would never end if the server closes the connection.
    await Promise.race([this.connection.flush(), this.connection.closed()]);
    if (this.connection.isClosed()) throw new Error(`The server closed the connection: ${what}`);
    for (let round = 0; round < 20 && !this.denied.has(what); round += 1) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    return this.denied.has(what);
  }

  async #follow(): Promise<void> {
    for await (const status of this.connection.status()) {
      if (status.type !== 'error') continue;
      const { error } = status;
      if (error instanceof errors.PermissionViolationError) {
        this.denied.add(`${error.operation} ${error.subject}`);
      }
    }
  }
}
