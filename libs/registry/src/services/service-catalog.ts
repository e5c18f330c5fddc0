// Services of a network: names under which endpoints were attached, and declared ones. Backends come from the view. Declarations are read
// from the store on request.

import {
  demandRevision,
  demandWithin,
  jsonBytes,
  keys,
  maxListedBackends,
  pageOf,
  SkeinError,
  storedServiceSchema,
  type declareServiceContract,
  type getServiceContract,
  type KeyValue,
  type listServicesContract,
  type ParsedRequestOf,
  type ReplyOf,
  type ServiceRecord,
  type ServiceView,
  type withdrawServiceContract,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { ServiceBackend } from '@skein/share';
import { readAll, type Store } from '@skein/store-client';
import type { Time } from '@skein/basics';
import { Repeats } from '../endpoints/attachments';
import type { SendCommand } from '../network-commands';
import type { PublishedPorts } from '../publishing/published-ports';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { backendOf } from './backends';

export interface ServiceCatalogOptions {
  readonly store: Store;
  readonly view: FreshView;
  readonly time: Pick<Time, 'wallMs'>;
  readonly send: SendCommand;
  readonly ports: Pick<PublishedPorts, 'describe' | 'clear'>;
}

type Declared = ServiceRecord & { readonly revision: number };

export class ServiceCatalog {
  readonly #options: ServiceCatalogOptions;

  constructor(options: ServiceCatalogOptions) {
    this.#options = options;
  }

  async list(
    { network: reference, ...page }: ParsedRequestOf<typeof listServicesContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof listServicesContract>> {
    const { store, view } = this.#options;
    const network = await view.findNetwork(reference, context.deadline);
    const { kvs } = await readAll(store, { prefix: keys.services(network.id) }, { context });
    const declared = new Map(kvs.map(declaredOf).map((each) => [each.name, each]));
    const names = new Set([...declared.keys(), ...view.state.servicesOf(network.id).keys()]);
    const viewOf = (name: string) =>
      this.#view(network, name, declared.get(name), this.#backendsOf(network, name));
    const { items: services, ...rest } = pageOf(names, (name) => name, page, viewOf);
    return { services, ...rest, revision: view.revision };
  }

  async get(
    { network: reference, service }: ParsedRequestOf<typeof getServiceContract>,
    context: RequestContext,
  ): Promise<ServiceView> {
    const network = await this.#options.view.findNetwork(reference, context.deadline);
    const { declared, backends } = await this.#check(network, service, context);
    const found = this.#view(network, service, declared, backends);
    if (declared === undefined && backends.length === 0 && !found.publishing)
      throw notFound(network, service);
    return found;
  }

  async declare(
    { network: reference, name, labels, command }: ParsedRequestOf<typeof declareServiceContract>,
    context: RequestContext,
  ): Promise<ServiceView> {
    const { view, time, send } = this.#options;
    demandWithin('recordLabelBytes', jsonBytes(labels), {
      field: 'labels',
      message: 'The labels are too large',
    });
    const network = await view.findNetwork(reference, context.deadline);
    const created = {
      request: context.requestId,
      at: time.wallMs(),
      ...(command === undefined ? {} : { command }),
    };
    const record: ServiceRecord = { networkId: network.id, name, labels, created };
    const { revision } = await send(
      network.id,
      { kind: 'declareService', record, cause: created },
      context,
    );
    const backends = this.#backendsOf(network, name);
    return this.#view(network, name, { ...record, revision }, backends);
  }

  async withdraw(
    request: ParsedRequestOf<typeof withdrawServiceContract>,
    context: RequestContext,
  ): Promise<{ revision: number }> {
    const { view, store, send, time } = this.#options;
    const network = await view.findNetwork(request.network, context.deadline);
    const { declared, backends } = await this.#check(network, request.service, context);
    const isPublished =
      view.state.servicesOf(network.id).get(request.service)?.published !== undefined;
    const clearPorts = () => this.#options.ports.clear(network.id, request.service, context);
    if (declared === undefined && backends.length === 0) {
      if (!isPublished) throw notFound(network, request.service);
      return { revision: await clearPorts() };
    }
    if (declared !== undefined) demandRevision(declared.revision, request.ifRevisions);
    if (declared === undefined || backends.length > 0) throw inUse(request.service, backends);
    const cause = { request: context.requestId, at: time.wallMs() };
    const wanted = { name: request.service, ifRevision: declared.revision };
    const command = { kind: 'withdrawService', ...wanted, cause } as const;
    const repeats = new Repeats(context);
    const { revision } = await send(network.id, command, repeats.context).catch(
      (thrown: unknown) => {
        // An earlier attempt of the command has withdrawn it.
        const isGone = SkeinError.from(thrown).code === 'service_not_found';
        if (!isGone || !repeats.mayFollow(thrown)) throw thrown;
        return store.range({ key: keys.service(network.id, request.service) }, { context });
      },
    );
    return { revision: isPublished ? await clearPorts() : revision };
  }

  async #check(network: NetworkEntry, name: string, context: RequestContext) {
    const kv = await this.#options.store.get(keys.service(network.id, name), { context });
    const declared = kv === undefined ? undefined : declaredOf(kv);
    return { declared, backends: this.#backendsOf(network, name) };
  }

  #backendsOf({ id }: NetworkEntry, name: string): ServiceBackend<EndpointEntry>[] {
    return this.#options.view.state.servicesOf(id).get(name)?.describe().backends ?? [];
  }

  #view(
    network: NetworkEntry,
    name: string,
    declared: Declared | undefined,
    backends: readonly ServiceBackend<EndpointEntry>[],
  ): ServiceView {
    const all = backends.map(backendOf);
    all.sort((a, b) => (a.name < b.name ? -1 : 1));
    const live = all.filter((each) => each.state === 'live').length;
    const publishing = this.#options.ports.describe(network, name);
    return {
      network: network.name,
      networkId: network.id,
      name,
      ...(declared === undefined ? {} : { declared: declared.created, labels: declared.labels }),
      live,
      suspended: all.length - live,
      backends: all.slice(0, maxListedBackends),
      ...(publishing && { publishing }),
      revision: backends.reduce(
        (latest, { endpoint }) => Math.max(latest, endpoint.revision),
        declared?.revision ?? 0,
      ),
    };
  }
}

function declaredOf(kv: KeyValue): Declared {
  return { ...storedServiceSchema.parse(JSON.parse(kv.value)), revision: kv.modRevision };
}

function notFound({ name: network }: NetworkEntry, service: string): SkeinError {
  return new SkeinError(
    'service_not_found',
    `Service '${service}' not found on network ${network}`,
    {
      field: 'service',
      facts: { network, service },
    },
  );
}

function inUse(service: string, backends: readonly ServiceBackend[]): SkeinError {
  const names = backends.slice(0, 5).map(({ endpoint }) => endpoint.name);
  const message = `Service '${service}' has ${backends.length} backend(s): ${names.join(', ')}`;
  const facts = { backends: backends.length, names };
  return new SkeinError('service_in_use', message, { field: 'service', facts });
}
