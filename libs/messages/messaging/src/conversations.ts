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
import { nameOf, type ConversationObserver } from './observer';
import { Requester, type RequestOptions } from './requester';
import { ServiceEndpoints, type ServeOptions } from './service-endpoints';
import type { Common, Handler, Serving } from './serving';
import type { NatsSettings, ServiceListing } from './settings';
import { logHandlerFault, subscribeGuarded, type Subscription } from './subscription';
import type { Tracing } from './tracing';
import type { Message, Transport } from './transport';
import { parseBody } from './validation';
import { decodeJson, encodeJson } from './wire';

export type EventHandler<Body> = (body: Body, subject: string) => void | Promise<void>;
export type BytesHandler = (data: Uint8Array, subject: string) => void;

export interface ConversationOptions extends Pick<NatsSettings, 'checkReplies' | 'listing'> {
  readonly logger?: Logger;
}

export class Conversations {
  protected readonly logger: Logger;
  protected readonly services: ServiceEndpoints[] = [];
  readonly #common: Common;
  readonly #listing: ServiceListing;
  readonly #requester: Requester;

  constructor(transport: Transport, options: ConversationOptions = {}) {
    this.logger = options.logger ?? silentLogger;
    this.#common = { transport, logger: this.logger, checkReplies: options.checkReplies ?? false };
    this.#listing = options.listing ?? { version: '0.0.0', description: '' };
    this.#requester = new Requester(transport, this.#common);
  }

  /** Sends a request and returns the reply, or throws a SkeinError. */
  request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions = {},
  ): Promise<ReplyOf<C>> {
    const asked = this.#requester.request(contract, body, options);
    return this.#common.observer === undefined ? asked : this.#timed(contract, asked);
  }

  /** Reports each request to the observer, which replaces the previous one. */
  observe(observer: ConversationObserver | undefined): void {
    this.#common.observer = observer;
  }

  /** Traces requests from now on. Replaces the previous tracing. */
  follow(tracing: Tracing | undefined): void {
    this.#common.tracing = tracing;
  }

  /** For spans of a request that are not messages. */
  get tracing(): Tracing | undefined {
    return this.#common.tracing;
  }

  async #timed<Reply>(contract: Contract, asked: Promise<Reply>): Promise<Reply> {
    const { time } = this.#common.transport;
    const startedAt = time.monotonicMs();
    const report = (code: string): void =>
      this.#common.observer?.asked(nameOf(contract), time.monotonicMs() - startedAt, code);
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
    if (this.#common.checkReplies) parseBody(event.body, body, `Event ${event.noun}.${event.verb}`);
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
    const service = new ServiceEndpoints(this.#common, { name, ...this.#listing });
    this.services.push(service);
    return service;
  }

  /** Best effort: messages are lost while the connection is down. */
  publishBytes(subject: string, data: Uint8Array): void {
    const { transport } = this.#common;
    if (transport.isConnected() && !transport.isClosed()) transport.publish(subject, data);
  }

  subscribeBytes(subject: string, handler: BytesHandler): Subscription {
    const handle = (message: Message): void => handler(message.data, message.subject);
    return subscribeGuarded(this.#common.transport, subject, handle, { logger: this.logger });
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
