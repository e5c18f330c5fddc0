// Services of a network: names under which endpoints were attached, declared ones, and those that keep their addresses without backends.

import {
  demandRevision,
  demandWithin,
  jsonBytes,
  keys,
  pageOf,
  SkeinError,
  type declareServiceContract,
  type getServiceContract,
  type listServicesContract,
  type ParsedRequestOf,
  type ReplyOf,
  type ServiceRecord,
  type ServiceView,
  type updateServiceContract,
  type withdrawServiceContract,
} from '@skein/contracts';
import { causeOf, type RequestContext } from '@skein/messaging';
import { canonicalJson, type ServiceOptions } from '@skein/share';
import type { Time } from '@skein/basics';
import { Outdated, withAttempts } from '../attempts';
import { Repeats } from '../endpoints/attachments';
import type { Needs } from '../needs';
import { unknownOutcome } from '../network-commands';
import { meantService } from './project-services';
import type { PublishedPorts } from './published-ports';
import type { KnownService, NetworkEntry } from '../state/entries';
import { serviceView } from './service-view';
import type { ServiceDurations } from './service-durations';

export interface ServiceCatalogOptions extends Needs<'store' | 'view' | 'send'> {
  readonly time: Pick<Time, 'wallMs'>;
  readonly ports: Pick<PublishedPorts, 'describe' | 'clear'>;
  readonly durations: ServiceDurations;
  /** How long an implied service keeps its addresses without backends. */
  readonly keepMs: number;
}

/** How often a change is tried while others change the same record. */
const maxAttempts = 5;
/** A change is committed, so it is answered even if the view does not get it within this time. */
const catchUpMs = 2_000;

export class ServiceCatalog {
  constructor(private readonly options: ServiceCatalogOptions) {}

  async list(
    { network: reference, ...page }: ParsedRequestOf<typeof listServicesContract>,
    { deadline }: RequestContext,
  ): Promise<ReplyOf<typeof listServicesContract>> {
    const { view } = this.options;
    const network = await view.findNetwork(reference, deadline);
    if (page.cursor === undefined) await view.refresh(keys.services(network.id), deadline);
    const all = view.state.servicesOf(network.id).values();
    const viewOf = (service: KnownService) => this.viewOf(network, service);
    const { items: services, ...rest } = pageOf(all, ({ name }) => name, page, viewOf);
    return { services, ...rest, revision: view.revision };
  }

  async get(
    { network: reference, service }: ParsedRequestOf<typeof getServiceContract>,
    context: RequestContext,
  ): Promise<ServiceView> {
    const network = await this.options.view.findNetwork(reference, context.deadline);
    const { state } = this.options.view;
    const isKnown = state.servicesOf(network.id).has(service);
    const name = isKnown ? service : meantService(state, network.id, service);
    return this.viewOf(network, await this.#find(network, name, context));
  }

  async declare(
    { network: reference, command, ...wanted }: ParsedRequestOf<typeof declareServiceContract>,
    context: RequestContext,
  ): Promise<ServiceView> {
    const network = await this.options.view.findNetwork(reference, context.deadline);
    const created = { ...this.#cause(context), ...(command === undefined ? {} : { command }) };
    const asked = network.services === 'auto' && { hasAddress: true };
    const options = patched<ServiceOptions>({ ...asked }, wanted.options);
    return this.#write(network, { ...wanted, options, networkId: network.id, created }, context);
  }

  /** An implied service becomes a declared one, so that its options do not expire. */
  async update(
    request: ParsedRequestOf<typeof updateServiceContract>,
    context: RequestContext,
  ): Promise<ServiceView> {
    const { service: name, change, ifRevisions } = request;
    const network = await this.options.view.findNetwork(request.network, context.deadline);
    return withAttempts(maxAttempts, async (attempt) => {
      const service = await this.#find(network, name, context);
      const shown = this.viewOf(network, service);
      const { labels = {}, options = {}, revision = 0 } = service.record ?? {};
      const next = {
        labels: patched(labels, change.labels),
        options: patched(options, change.options),
      };
      const isDone =
        shown.declared !== undefined && canonicalJson(next) === canonicalJson({ labels, options });
      // An earlier attempt may have made the change.
      if (!isDone || attempt === 1) demandRevision(shown.revision, ifRevisions);
      if (isDone) return shown;
      const created = shown.declared ?? this.#cause(context);
      const record = { networkId: network.id, name, ...next, created };
      try {
        return await this.#write(network, record, context, revision);
      } catch (thrown) {
        if (SkeinError.from(thrown).code !== 'precondition_failed') throw thrown;
        return new Outdated(thrown);
      }
    });
  }

  async withdraw(
    request: ParsedRequestOf<typeof withdrawServiceContract>,
    context: RequestContext,
  ): Promise<{ revision: number }> {
    const { view, store, send, ports } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const service = await this.#find(network, request.service, context);
    const { name, record, published } = service;
    if (record !== undefined) demandRevision(record.revision, request.ifRevisions);
    const backends = service.describe().backends.map(({ endpoint }) => endpoint.name);
    if (backends.length > 0 && request.keepBackends) return this.#undeclare(service, context);
    if (backends.length > 0) throw inUse(name, backends);
    const clearPorts = () => ports.clear(network.id, name, context);
    if (record === undefined) return { revision: await clearPorts() };
    // The upkeep changes the record of an implied service shortly after its last backend has left.
    const isCompared = record.isImplied !== true || request.ifRevisions !== undefined;
    const wanted = { name, ...(isCompared && { ifRevision: record.revision }) };
    const command = { kind: 'withdrawService', ...wanted, cause: this.#cause(context) } as const;
    const repeats = new Repeats(context);
    const { revision } = await send(network.id, command, repeats.context).catch(
      (thrown: unknown) => {
        // An earlier attempt of the command has withdrawn it.
        const isGone = SkeinError.from(thrown).code === 'service_not_found';
        if (!isGone || !repeats.mayFollow(thrown)) throw thrown;
        return store.range({ key: keys.service(network.id, name) }, { context });
      },
    );
    await view.reached(revision, catchUpMs);
    return { revision: published === undefined ? revision : await clearPorts() };
  }

  /** The service keeps its ports, and its addresses if its backends alone would have got them. */
  async #undeclare(
    { networkId, name, record }: KnownService,
    context: RequestContext,
  ): Promise<{ revision: number }> {
    const { view, send } = this.options;
    if (record === undefined || record.isImplied) return { revision: view.revision };
    const cause = this.#cause(context);
    const implied = { networkId, name, labels: {}, isImplied: true, created: cause } as const;
    const command = { record: implied, ifRevision: record.revision, cause };
    const { revision } = await send(networkId, { kind: 'declareService', ...command }, context);
    await view.reached(revision, catchUpMs);
    return { revision };
  }

  async #write(
    network: NetworkEntry,
    { options = {}, ...rest }: ServiceRecord,
    context: RequestContext,
    ifRevision?: number,
  ): Promise<ServiceView> {
    demandWithin('recordLabelBytes', jsonBytes(rest.labels), {
      field: 'labels',
      message: 'The labels are too large',
    });
    const record = { ...rest, ...(Object.keys(options).length > 0 && { options }) };
    const compared =
      ifRevision === undefined
        ? { cause: record.created }
        : { ifRevision, cause: this.#cause(context) };
    await this.options.send(network.id, { kind: 'declareService', record, ...compared }, context);
    const service = await this.#find(network, record.name, context).catch(unknownOutcome);
    return this.viewOf(network, service);
  }

  /** With the record that the store has now. */
  async #find(network: NetworkEntry, name: string, context: RequestContext): Promise<KnownService> {
    const { store, view, ports } = this.options;
    const known = () => view.state.servicesOf(network.id).get(name);
    const key = keys.service(network.id, name);
    const { kvs, revision } = await store.range({ key, keysOnly: true }, { context });
    if (kvs[0]?.modRevision !== known()?.record?.revision) {
      await view.demandReached(kvs[0]?.modRevision ?? revision, context.deadline);
    }
    // A container whose label was refused has no service of its name.
    return known() ?? notFound(network, name, ports.describe(network, name)?.labelFaults);
  }

  viewOf(network: NetworkEntry, service: KnownService): ServiceView {
    const { time, keepMs, ports, durations } = this.options;
    const publishing = ports.describe(network, service.name);
    const view = serviceView(network, service, { nowMs: time.wallMs(), keepMs });
    return { ...view, ...(publishing && { publishing }), ...durations.durationsOf(service) };
  }

  #cause(context: RequestContext): ServiceRecord['created'] {
    return causeOf(context, this.options.time);
  }
}

/** Sets the fields of `change`, and removes those that are null. */
function patched<Fields extends object>(fields: Fields, change: object = {}): Fields {
  const given = Object.entries(change).filter(([, value]) => value !== undefined);
  const all = new Map([...Object.entries(fields), ...given]);
  return Object.fromEntries([...all].filter(([, value]) => value !== null)) as Fields;
}

function notFound(
  { name: network }: NetworkEntry,
  service: string,
  labelFaults: readonly string[] = [],
): never {
  const why = labelFaults.map((fault) => `. Label skein.publish has no effect: ${fault}`).join('');
  const message = `Service '${service}' not found on network ${network}${why}`;
  const facts = { network, service };
  throw new SkeinError('service_not_found', message, { field: 'service', facts });
}

function inUse(service: string, backends: readonly string[]): SkeinError {
  const names = backends.slice(0, 5);
  const message = `Service '${service}' has ${backends.length} backend(s): ${names.join(', ')}`;
  const facts = { backends: backends.length, names };
  return new SkeinError('service_in_use', message, { field: 'service', facts });
}
