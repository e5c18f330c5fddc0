// A service with its contracts. Subjects are subscribed and unsubscribed at run time, for example when a replica becomes leader or an actor
// active. The service and its endpoints stay listed. All instances of a contract are reported as one endpoint.

import { subjectPrefix, type Contract } from '@skein/contracts';
import { EndpointStats } from './endpoint-stats';
import type { Logger } from './logger';
import type { Observed } from './observer';
import {
  report,
  type ReportedEndpoint,
  type ReportedService,
  type ServiceDefinition,
} from './service-protocol';
import { defaultMaxPending, ServedSubject, type Handler, type Serving } from './serving';
import type { Subscription } from './subscription';
import type { Traced } from './tracing';
import type { Transport } from './transport';

export interface ServeOptions {
  /** Required if and only if each instance serves the contract separately. */
  readonly instance?: string | undefined;
  /** Members of a queue group share the requests. Null: no group. Default `q`. */
  readonly queue?: string | null | undefined;
  /** Limit of concurrent requests. Further ones are refused as `overloaded`. */
  readonly maxPending?: number | undefined;
}

export const defaultQueue = 'q';

interface Endpoint {
  readonly contract: Contract;
  readonly queue: string | undefined;
  readonly stats: EndpointStats;
  readonly subjects: Map<string, Serving>;
}

export class ServiceEndpoints implements ReportedService {
  readonly definition: ServiceDefinition;
  readonly id: string;
  readonly started: string;
  readonly #endpoints = new Map<Contract, Endpoint>();
  readonly #reporting: Subscription[];
  #stopped: Promise<void> | undefined;

  constructor(
    private readonly transport: Transport,
    definition: ServiceDefinition,
    private readonly shared: {
      readonly logger: Logger;
      readonly checkReplies: boolean;
      readonly observed: Observed;
      readonly traced: Traced;
    },
  ) {
    if (!/^[-\w]+$/.test(definition.name))
      throw new Error(`invalid service name '${definition.name}'`);
    this.definition = definition;
    this.id = definition.instanceId ?? transport.newId();
    this.started = new Date(transport.time.wallMs()).toISOString();
    this.#reporting = report(transport, this, shared.logger);
  }

  serve<C extends Contract>(contract: C, handler: Handler<C>, options: ServeOptions = {}): Serving {
    if (this.#stopped !== undefined) throw new Error(`service ${this.definition.name} has stopped`);
    const subject = contract.servedSubject(options.instance);
    const endpoint = this.list(contract, options.queue);
    if (endpoint.subjects.has(subject)) throw new Error(`'${subject}' is already served`);
    const served = new ServedSubject({
      ...this.shared,
      transport: this.transport,
      contract,
      subject,
      queue: endpoint.queue,
      maxPending: options.maxPending ?? defaultMaxPending,
      stats: endpoint.stats,
      handler,
    });
    const serving: Serving = {
      get pending() {
        return served.pending;
      },
      stop: () => {
        if (endpoint.subjects.get(subject) === serving) endpoint.subjects.delete(subject);
        return served.stop();
      },
    };
    endpoint.subjects.set(subject, serving);
    return serving;
  }

  /** Adds the contract to the listed endpoints. Its counts continue when it is served again. */
  list(contract: Contract, queue: ServeOptions['queue'] = defaultQueue): Endpoint {
    const endpoint = this.#endpoints.get(contract) ?? {
      contract,
      queue: queue ?? undefined,
      stats: new EndpointStats(),
      subjects: new Map<string, Serving>(),
    };
    this.#endpoints.set(contract, endpoint);
    return endpoint;
  }

  /** Number of received requests without a reply. */
  get pending(): number {
    return this.#servings().reduce((sum, { pending }) => sum + pending, 0);
  }

  endpoints(): ReportedEndpoint[] {
    return [...this.#endpoints.values()].map(({ contract, queue, stats, subjects }) => ({
      contract,
      queue,
      counts: stats.counts(),
      subject: reportedSubject(contract, [...subjects.keys()]),
    }));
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
    return [...this.#endpoints.values()].flatMap(({ subjects }) => [...subjects.values()]);
  }
}

/** The subject itself, or a pattern that covers all instances of the contract. */
function reportedSubject(contract: Contract, subjects: readonly string[]): string {
  if (contract.perInstance !== true) return contract.servedSubject();
  const [only] = subjects;
  if (subjects.length === 1 && only !== undefined) return only;
  return `${subjectPrefix}.${contract.service}.*.${contract.verb}`;
}
