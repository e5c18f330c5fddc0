// A service with its contracts. Subjects are subscribed and unsubscribed at run time, for example when a replica becomes leader or an actor
// active. The service and its endpoints stay listed. All instances of a contract are reported as one endpoint.

import type { Contract } from '@skein/contracts';
import { EndpointStats } from './endpoint-stats';
import { report, type ReportedService, type ServiceDefinition } from './service-protocol';
import {
  defaultMaxPending,
  ServedSubject,
  type Common,
  type Endpoint,
  type Handler,
  type Serving,
} from './serving';
import type { Subscription } from './subscription';

export interface ServeOptions {
  /** Required if and only if each instance serves the contract separately. */
  readonly instance?: string | undefined;
  /** Members of a queue group share the requests. Null: no group. Default `q`. */
  readonly queue?: string | null | undefined;
  /** Limit of concurrent requests. Further ones are refused as `overloaded`. */
  readonly maxPending?: number | undefined;
}

export const defaultQueue = 'q';

export class ServiceEndpoints implements ReportedService {
  readonly id: string;
  readonly started: string;
  readonly #endpoints = new Map<Contract, Endpoint>();
  readonly #reporting: Subscription[];
  #stopped: Promise<void> | undefined;

  constructor(
    private readonly common: Common,
    readonly definition: ServiceDefinition,
  ) {
    if (!/^[-\w]+$/.test(definition.name))
      throw new Error(`invalid service name '${definition.name}'`);
    const { transport, logger } = common;
    this.id = definition.instanceId ?? transport.newId();
    this.started = new Date(transport.time.wallMs()).toISOString();
    this.#reporting = report(transport, this, logger);
  }

  serve<C extends Contract>(contract: C, handler: Handler<C>, options: ServeOptions = {}): Serving {
    if (this.#stopped !== undefined) throw new Error(`service ${this.definition.name} has stopped`);
    const subject = contract.servedSubject(options.instance);
    const endpoint = this.list(contract, options.queue);
    if (endpoint.subjects.has(subject)) throw new Error(`'${subject}' is already served`);
    const { maxPending = defaultMaxPending } = options;
    return new ServedSubject(this.common, endpoint, { subject, handler, maxPending });
  }

  /** Adds the contract to the listed endpoints. Its counts continue when it is served again. */
  list(contract: Contract, queue: ServeOptions['queue'] = defaultQueue): Endpoint {
    return this.#endpoints.getOrInsertComputed(contract, () => ({
      contract,
      queue: queue ?? undefined,
      stats: new EndpointStats(),
      subjects: new Map(),
    }));
  }

  /** Number of received requests without a reply. */
  get pending(): number {
    return this.#servings().reduce((sum, { pending }) => sum + pending, 0);
  }

  endpoints(): Endpoint[] {
    return [...this.#endpoints.values()];
  }

  /** Unsubscribes from all subjects, answers the received requests, and removes the service from the list. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    await Promise.all(this.#servings().map((serving) => serving.stop()));
    await Promise.all(this.#reporting.map((subscription) => subscription.drain()));
  }

  #servings(): Serving[] {
    return this.endpoints().flatMap(({ subjects }) => [...subjects.values()]);
  }
}
