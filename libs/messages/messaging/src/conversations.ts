// Requests, replies, events and raw messages over a transport. Contracts define the subjects and the schemas of the bodies.

import {
  SkeinError,
  type Contract,
  type EventContract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import type { z } from 'zod';
import { silentLogger, type Logger } from './logger';
import type { ConversationObserver, Observed } from './observer';
import { Requester, type RequestOptions } from './requester';
import { ServiceEndpoints, type ServeOptions } from './service-endpoints';
import type { Handler, Serving } from './serving';
import type { ServiceListing } from './settings';
import { logHandlerFault, subscribeGuarded, type Subscription } from './subscription';
import type { Traced, Tracing } from './tracing';
import type { Transport } from './transport';
import { parseBody } from './validation';
import { decodeJson, encodeJson } from './wire';

export type EventHandler<Body> = (body: Body, subject: string) => void | Promise<void>;
export type BytesHandler = (data: Uint8Array, subject: string) => void;

export interface ConversationOptions {
  readonly logger?: Logger;
  /** For debugging: validates replies and events before they are sent. */
  readonly checkReplies?: boolean | undefined;
  /** Description of this process's services in NATS' services protocol. */
  readonly listing?: ServiceListing | undefined;
}

export class Conversations {
  protected readonly logger: Logger;
  protected readonly services: ServiceEndpoints[] = [];
  readonly #transport: Transport;
  readonly #checkReplies: boolean;
  readonly #listing: ServiceListing;
  readonly #requester: Requester;
  readonly #observed: Observed = { by: undefined };
  readonly #traced: Traced = { by: undefined };

  constructor(transport: Transport, options: ConversationOptions = {}) {
    this.#transport = transport;
    this.logger = options.logger ?? silentLogger;
    this.#checkReplies = options.checkReplies ?? false;
    this.#listing = options.listing ?? { version: '0.0.0', description: '' };
    this.#requester = new Requester(transport, this.#traced);
  }

  /** Sends a request and returns the reply, or throws a SkeinError. */
  request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions = {},
  ): Promise<ReplyOf<C>> {
    const asked = this.#requester.request(contract, body, options);
    return this.#observed.by === undefined ? asked : this.#timed(contract, asked);
  }

  /** Reports each request to the observer, which replaces the previous one. */
  observe(observer: ConversationObserver | undefined): void {
    this.#observed.by = observer;
  }

  /** Traces requests from now on. Replaces the previous tracing. */
  follow(tracing: Tracing | undefined): void {
    this.#traced.by = tracing;
  }

  /** For spans of a request that are not messages. */
  get tracing(): Tracing | undefined {
    return this.#traced.by;
  }

  async #timed<Reply>({ service, verb }: Contract, asked: Promise<Reply>): Promise<Reply> {
    const { time } = this.#transport;
    const startedAt = time.monotonicMs();
    const report = (code: string): void =>
      this.#observed.by?.asked(`${service}.${verb}`, time.monotonicMs() - startedAt, code);
    try {
      const reply = await asked;
      report('ok');
      return reply;
    } catch (thrown) {
      report(SkeinError.from(thrown).code);
      throw thrown;
    }
  }

  publishEvent<E extends EventContract>(event: E, body: z.input<E['body']>): void {
    if (this.#checkReplies) parseBody(event.body, body, `Event ${event.noun}.${event.verb}`);
    this.publishBytes(event.subjectOf(body), encodeJson(body));
  }

  /**
   * Drops and logs events that do not match the schema, or that contain another sender than their subject. A subscription by subject
   * pattern accepts any JSON.
   */
  subscribeEvent<E extends EventContract>(
    event: E,
    handler: EventHandler<z.output<E['body']>>,
  ): Subscription;
  subscribeEvent(pattern: string, handler: EventHandler<unknown>): Subscription;
  subscribeEvent(event: EventContract | string, handler: EventHandler<never>): Subscription {
    const subject = typeof event === 'string' ? event : event.subject;
    return this.subscribeBytes(subject, (data, actualSubject) => {
      const body = decodeJson(data);
      const parsed = typeof event === 'string' ? body : parseEvent(event, body, actualSubject);
      const handled = handler(parsed as never, actualSubject);
      if (handled instanceof Promise) {
        handled.catch((thrown: unknown) => logHandlerFault(this.logger, actualSubject, thrown));
      }
    });
  }

  /**
   * Answers the requests of a contract until the result is stopped. Processes that serve the same contract share its requests, unless
   * `queue` is null. The handler gets validated requests. If it throws a SkeinError, that is the reply.
   */
  serve<C extends Contract>(contract: C, handler: Handler<C>, options: ServeOptions = {}): Serving {
    return this.listService(contract.service).serve(contract, handler, options);
  }

  /** Makes `nats micro info` show a contract, even while this process does not serve it. */
  listEndpoint(contract: Contract, queue?: ServeOptions['queue']): void {
    this.listService(contract.service).list(contract, queue);
  }

  /** Makes `nats micro ls` show a service of this process, even while it serves no contract. */
  listService(name: string): ServiceEndpoints {
    const known = this.services.find(({ definition }) => definition.name === name);
    if (known !== undefined) return known;
    const options = {
      logger: this.logger,
      checkReplies: this.#checkReplies,
      observed: this.#observed,
      traced: this.#traced,
    };
    const service = new ServiceEndpoints(this.#transport, { name, ...this.#listing }, options);
    this.services.push(service);
    return service;
  }

  /** Best effort: messages are lost while the connection is down. */
  publishBytes(subject: string, data: Uint8Array): void {
    const transport = this.#transport;
    if (transport.isConnected() && !transport.isClosed()) transport.publish(subject, data);
  }

  subscribeBytes(
    subject: string,
    handler: BytesHandler,
    options: { readonly queue?: string | undefined } = {},
  ): Subscription {
    return subscribeGuarded(
      this.#transport,
      subject,
      (message) => handler(message.data, message.subject),
      { queue: options.queue, logger: this.logger },
    );
  }
}

function parseEvent(event: EventContract, body: unknown, subject: string): unknown {
  const parsed = parseBody(event.body, body, 'The event');
  if (event.subjectOf(parsed) === subject) return parsed;
  throw new SkeinError(
    'host_mismatch',
    `The event’s sender does not match its subject '${subject}'`,
  );
}
