// Traces the path between two endpoints: reads the records of their addresses from the store, asks both agents for their entries, and
// evaluates the steps (P8). For a service, traces the paths to its backends, also from a client outside of the network.

import {
  addressRecordSchema,
  agentStatusContract,
  keys,
  SkeinError,
  undefinedIf,
  type explainContract,
  type ParsedRequestOf,
  type ReplyOf,
  type ServiceView,
} from '@skein/contracts';
import {
  cidr,
  contains,
  formatAddress,
  parseAddress,
  sortableAddress,
  withoutPrefix,
} from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { resolverAddress } from '@skein/names';
import {
  formatPort,
  hasPolicy,
  networkMtu,
  parseDomain,
  runtimePortsOf,
  withTraffic,
} from '@skein/share';
import { entriesOf, familyOfAddress, slotsOf } from '@skein/dataplane';
import type { DeviceViews } from '../devices/device-views';
import { meantSides } from '../services/project-services';
import type { Needs } from '../needs';
import type { WaysOut } from '../policy/ways-out';
import type { ServiceCatalog } from '../services/service-catalog';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { backendsOf } from './attempt-targets';
import { entrySteps, rowKeysOf, stepsOf, verdictOf } from './explain-steps';
import { askedPort, publishedAt, targetPorts } from './policy-step';
import {
  adviceFor,
  balancerStep,
  maxTraced,
  portSteps,
  serviceStep,
  tracedBackends,
  type Balanced,
} from './service-step';
import { step, type End, type HostEnd, type Step } from './step';
import { OtherLinks, type Containers, type Question } from './other-links';
import { deviceSteps, followedTarget, onlyInside } from './device-steps';

export interface ExplainerOptions extends Needs<'store' | 'view' | 'feeds' | 'messenger'> {
  readonly services: ServiceCatalog;
  readonly waysOut: WaysOut;
  readonly deviceViews: DeviceViews;
}

type Request = ParsedRequestOf<typeof explainContract>;
type Place = Pick<EndpointEntry, 'host' | 'networkId'>;
type Pair = readonly [EndpointEntry, EndpointEntry];

/** The endpoints that a name in the request stands for. */
interface Side {
  readonly endpoints: readonly EndpointEntry[];
  readonly service?: ServiceView;
  /** The name resolves to the backends, not to the service's addresses. */
  readonly isDirect?: boolean;
}

const agentTimeoutMs = 2_000;
const dnsPort = 53;
/** Where the containers of Docker ask. */
const engineResolver = '127.0.0.11';

export class Explainer {
  readonly #links: OtherLinks;

  constructor(private readonly options: ExplainerOptions) {
    this.#links = new OtherLinks(options.view, options.waysOut);
  }

  async explain(
    request: Request,
    context: RequestContext,
  ): Promise<ReplyOf<typeof explainContract>> {
    const { view } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const { to, steps: ofRecords } = followedTarget(view, network, request.to);
    const meant = meantSides(view, network.id, { from: request.from, to });
    const all = [...ofRecords, ...(await this.#steps(network, { ...request, ...meant }, context))];
    // Paths to the backends of a service have steps in common.
    const hasService = all.some((each) => each.step === 'service');
    const steps = hasService ? [...new Map(all.map((each) => [each.detail, each])).values()] : all;
    return { revision: view.revision, ...verdictOf(steps), steps };
  }

  async #steps(network: NetworkEntry, request: Request, context: RequestContext): Promise<Step[]> {
    const port = request.port === undefined ? undefined : askedPort(request.port);
    const question = { network, port, context };
    const client = outsideAddress(network, request.from);
    if (client !== undefined) return this.#fromOutside(question, client, request);
    const sideAt = (field: 'from' | 'to') => this.#side(network.id, field, request, context);
    if (this.#isHost(network, request.from))
      return this.#links.fromHost(question, this.#containers(await sideAt('to')));
    const sources = await sideAt('from');
    const own = this.#containers(sources);
    if (question.port?.port === dnsPort && isNameServer(network, request.to)) {
      const detail = `${request.to} is the name server of the containers, which needs no rule`;
      return [step('policy', true, detail, { isAllowed: true })];
    }
    const { state } = this.options.view;
    const home = state.host(own.endpoints[0]?.host ?? '')?.vtep;
    // A container calls the programs of its host at an address outside of the network.
    const isHost = this.#isHost(network, request.to);
    const outside = isHost ? (home ?? state.hosts()[0]?.vtep) : outsideAddress(network, request.to);
    const isDevice = own.endpoints[0]?.device !== undefined;
    if (outside !== undefined && isDevice) return [onlyInside(network, request.to)];
    if (outside !== undefined) {
      const leaving = await this.#links.toOutside(question, own, { outside });
      return [...leaving, ...(await this.#entering(question, home ?? outside, outside))];
    }
    const targets = await sideAt('to').catch((thrown: unknown) => domainIn(request.to, thrown));
    if (typeof targets === 'string' && isDevice) return [onlyInside(network, targets)];
    if (typeof targets === 'string')
      return this.#links.toOutside(question, own, { domain: targets });
    return this.#inside(question, sources, targets);
  }

  /** A connection to a host's published or mapped port enters a network again, from outside. */
  async #entering(question: Question, client: string, address: string): Promise<Step[]> {
    const { state } = this.options.view;
    const { port: asked } = question;
    const host = state.hosts().find(({ vtep }) => vtep === address);
    if (asked === undefined || host === undefined) return [];
    for (const service of state.publishedServices()) {
      const { networkId = '', ports = [] } = service.published ?? {};
      const network = state.network(networkId);
      if (!network || !service.accepted.has(host.id) || !publishedAt(ports, asked)) continue;
      const { name } = service;
      const backends = backendsOf(service);
      const endpoints = backends.length > 0 ? backends : [{ name, aliases: [], service: name }];
      const detail = `Host ${host.name} passes that port on to service ${name} in network ${network.name}, where the client counts as outside`;
      const inside = { ...question, network, port: targetPorts(ports, asked)[0] };
      return [
        step('port', true, detail, { host: host.id, port: asked.port }),
        ...this.#links.rules(inside, { outside: client }, { service: name, endpoints }),
      ];
    }
    const mapping = [...state.endpoints()].find(
      (endpoint) =>
        endpoint.host === host.id && publishedAt(runtimePortsOf(endpoint.labels), asked),
    );
    const network = state.network(mapping?.networkId ?? '');
    if (mapping === undefined || network === undefined) return [];
    const target = this.#containers({ endpoints: [mapping] });
    return this.#links.toMappedPort({ ...question, network }, client, target);
  }

  #isHost({ id }: NetworkEntry, text: string): boolean {
    const { view } = this.options;
    const isTaken = view.endpoint(id, 'host') ?? view.state.servicesOf(id).get('host');
    return text.toLowerCase() === 'host' && isTaken === undefined;
  }

  /** Includes all backends of a service, not only the traced ones. A service without backends is judged as if it had one. */
  #containers({ endpoints, service }: Side): Containers {
    if (service === undefined) return { party: { endpoints }, endpoints };
    const { state } = this.options.view;
    const { networkId, name } = service;
    const { backends = [] } = state.servicesOf(networkId).get(name)?.describe() ?? {};
    const all = backends.flatMap(({ endpoint }) => state.endpoint(endpoint.id) ?? []);
    const judged = all.length > 0 ? all : [{ name, aliases: [], service: name }];
    return { party: { service: name, endpoints: judged }, endpoints: all };
  }

  async #inside(question: Question, sources: Side, targets: Side): Promise<Step[]> {
    const { network, context } = question;
    const { service } = targets;
    const balancing = service === undefined || targets.isDirect ? [] : sources.endpoints;
    const steps = await Promise.all([
      ...[...new Set(balancing.map(({ host }) => host))].map(async (hostId) => {
        const wanted = service ? this.#balanced(service, hostId, 'address') : [];
        if (wanted.length === 0) return [];
        return (await this.#balancer(network, { hostId, wanted }, context)).steps;
      }),
      ...pairsOf(sources.endpoints, targets.endpoints).map((pair) =>
        this.#trace(network, pair, context),
      ),
      this.#links.between(question, this.#containers(sources), this.#containers(targets)),
    ]);
    const services = [sources.service, service].flatMap((each) =>
      each ? serviceStep(each, adviceFor(network, each)) : [],
    );
    const ends = [...sources.endpoints, ...targets.endpoints];
    return [...services, ...(await deviceSteps(this.options.deviceViews, ends)), ...steps.flat()];
  }

  async #fromOutside(question: Question, client: string, request: Request): Promise<Step[]> {
    const { network, context } = question;
    const { state } = this.options.view;
    const side = await this.#side(network.id, 'to', request, context, true);
    const { service, endpoints } = side;
    const targets = this.#containers(side);
    const published = service?.publishing?.ports ?? [];
    const isOfService = question.port
      ? publishedAt(published, question.port) !== undefined
      : published.length > 0;
    const mapped = isOfService ? [] : await this.#links.toMappedPort(question, client, targets);
    if (mapped.length > 0) return mapped;
    if (service === undefined) {
      const message = `${client} is outside of network ${network.name}, so it reaches only the published ports of services, and ${request.to} is no service`;
      throw new SkeinError('service_not_found', message, { field: 'to' });
    }
    const isAsked = hasPolicy(network) || request.port !== undefined;
    const ports = isAsked ? targetPorts(published, question.port) : [];
    const accepting = state.servicesOf(network.id).get(service.name)?.accepted.keys() ?? [];
    const up = [...accepting].filter((id) => state.host(id)?.state === 'up').sort();
    const entries = await Promise.all(
      up.slice(0, maxTraced).map((hostId) => {
        const wanted = this.#balanced(service, hostId, 'port');
        return this.#balancer(network, { hostId, wanted }, context);
      }),
    );
    const backends = await Promise.all(
      endpoints.map((endpoint) => this.#end(endpoint, rowKeysOf([endpoint]), context)),
    );
    const subnets = network.subnets.map((subnet) => subnet.cidr);
    return [
      serviceStep(service),
      ...portSteps(service, client, subnets),
      ...entries.flatMap(({ steps }) => steps),
      ...entries.flatMap(({ end }) => backends.flatMap((each) => entrySteps(network, end, each))),
      ...ports.flatMap((port) =>
        this.#links.rules({ ...question, port }, { outside: client }, targets.party),
      ),
    ];
  }

  /** What the host's kernel should hold for the service's addresses, or for its first ports. */
  #balanced({ networkId, name }: ServiceView, hostId: string, by: 'address' | 'port'): Balanced[] {
    const { state } = this.options.view;
    const shared = state.servicesOf(networkId).get(name)?.sharedWith(hostId);
    const network = state.sharedNetwork(networkId);
    if (shared === undefined || network === undefined) return [];
    const entering = { ...network, entryHosts: [hostId] };
    const destinations =
      by === 'address'
        ? shared.addresses.map((address) => ({ text: address, address }))
        : (shared.ports ?? []).flatMap((port) =>
            entriesOf(entering, { ...shared, ports: [port] }, hostId).map(({ address }) => ({
              text: `port ${formatPort(port)}`,
              address,
            })),
          );
    return destinations.slice(0, maxTraced).map((each) => {
      const { targets } = slotsOf(shared, familyOfAddress(each.address), hostId);
      return { ...each, targets: [...new Set(targets)] };
    });
  }

  async #balancer(
    { id: networkId }: NetworkEntry,
    { hostId, wanted }: { readonly hostId: string; readonly wanted: readonly Balanced[] },
    context: RequestContext,
  ): Promise<{ end: HostEnd; steps: Step[] }> {
    const keys = wanted.map(({ address }) => address);
    const end = await this.#hostEnd({ host: hostId, networkId }, keys, context);
    return { end, steps: wanted.map((each) => balancerStep(end, each)) };
  }

  /**
   * The endpoint with this id, name or address, else the backends of the service or shared alias, else the endpoint with this alias. With
   * `prefersService`, a container that is the only backend of its own name stands for that service.
   */
  async #side(
    networkId: string,
    field: 'from' | 'to',
    request: Request,
    context: RequestContext,
    prefersService = false,
  ): Promise<Side> {
    const { view, services } = this.options;
    const { record } = await this.#record(networkId, request[field]);
    const holder = record?.state === 'held' ? (record.service ?? record.endpointId) : undefined;
    const reference = holder ?? request[field];
    const name = reference.toLowerCase();
    const known = view.endpoint(networkId, reference);
    const isEndpoint = known?.name === name || known?.id === reference;
    const asked = { network: networkId, service: name.replace(/^tasks\./, '') };
    const service =
      isEndpoint && !prefersService && record?.service === undefined
        ? undefined
        : await services.get(asked, context).catch(undefinedIf('service_not_found'));
    if (service === undefined) {
      return { endpoints: [await this.#endpoint(networkId, field, reference, context)] };
    }
    const isByName = !prefersService && holder === undefined && asked.service === name;
    const owner = isByName ? view.state.endpoint(service.resolvesTo ?? '') : undefined;
    if (owner !== undefined) return { endpoints: [owner] };
    const endpoints = tracedBackends(service).flatMap(
      ({ endpointId }) => view.state.endpoint(endpointId) ?? [],
    );
    return { endpoints, service, isDirect: asked.service !== name };
  }

  async #trace(
    network: NetworkEntry,
    [source, target]: Pair,
    context: RequestContext,
  ): Promise<Step[]> {
    const { view } = this.options;
    const rowKeys = rowKeysOf([source, target]);
    const [from, to] = await Promise.all([
      this.#end(source, rowKeys, context),
      this.#end(target, rowKeys, context),
    ]);
    const hostIds = view.state.hostsOf(network.id).ids(withTraffic);
    const hosts = hostIds.flatMap((id) => view.state.host(id) ?? []);
    return stepsOf({ network, mtu: networkMtu(network, hosts), from, to });
  }

  async #endpoint(
    networkId: string,
    field: 'from' | 'to',
    reference: string,
    { deadline }: RequestContext,
  ): Promise<EndpointEntry> {
    try {
      return await this.options.view.findEndpoint(networkId, reference, deadline);
    } catch (thrown) {
      const { code, message, facts } = SkeinError.from(thrown);
      if (code !== 'endpoint_not_found') throw thrown;
      throw new SkeinError(code, message, { field, facts });
    }
  }

  async #end(endpoint: EndpointEntry, rowKeys: string[], context: RequestContext): Promise<End> {
    const [records, end] = await Promise.all([
      Promise.all(endpoint.addresses.map((address) => this.#record(endpoint.networkId, address))),
      this.#hostEnd(endpoint, rowKeys, context),
    ]);
    return { ...end, endpoint, records };
  }

  async #hostEnd(place: Place, rowKeys: string[], context: RequestContext): Promise<HostEnd> {
    const { view, feeds } = this.options;
    const status = await this.#status(place, rowKeys, context);
    return {
      hostId: place.host,
      host: view.state.host(place.host),
      status,
      digest: view.state.digestOf(place.host),
      acked: feeds.feed(place.host)?.acked ?? 0,
    };
  }

  /** `text`: an address, with or without prefix length. Anything else has no record. */
  async #record(networkId: string, text: string): Promise<End['records'][number]> {
    const address = withoutPrefix(text);
    const parsed = parseAddress(address);
    if (!parsed.ok) return { address, record: null };
    const key = keys.address(networkId, sortableAddress(parsed.value));
    const kv = await this.options.store.get(key);
    if (kv === undefined) return { address, record: null };
    return { address, record: addressRecordSchema.safeParse(JSON.parse(kv.value)).data ?? null };
  }

  async #status(
    { host: instance, networkId: network }: Place,
    rowKeys: string[],
    context: RequestContext,
  ): Promise<End['status']> {
    const timeoutMs = Math.min(agentTimeoutMs, context.deadline.remainingMs() / 2);
    const options = { instance, timeoutMs, requestId: context.requestId };
    return this.options.messenger
      .request(agentStatusContract, { network, rows: true, keys: rowKeys }, options)
      .catch((thrown: unknown) => ({ unreachable: SkeinError.from(thrown).message }));
  }
}

function isNameServer({ subnets }: NetworkEntry, text: string): boolean {
  return [resolverAddress, engineResolver, ...subnets.map(({ gateway }) => gateway)].includes(text);
}

/** A text with a dot is a domain name if the network has no such endpoint or service. */
function domainIn(text: string, notFound: unknown): string {
  const isName =
    text.includes('.') && !text.includes('@') && !parseAddress(text.replace(/\/\d+$/, '')).ok;
  if (!isName || SkeinError.from(notFound).code !== 'endpoint_not_found') throw notFound;
  const fail = (reason: string): never => {
    throw new SkeinError('invalid_request', `Invalid name '${text}': ${reason}`, { field: 'to' });
  };
  const name = parseDomain(text.replace(/^\s*domain\s*=/i, ''), fail);
  return name.includes('*') ? fail('expected one name, without a star') : name;
}

/** The text in canonical form, if it is an address outside of the network's subnets. */
function outsideAddress({ subnets }: NetworkEntry, text: string): string | undefined {
  const parsed = parseAddress(text);
  if (!parsed.ok || subnets.some((each) => contains(cidr(each.cidr), parsed.value)))
    return undefined;
  return formatAddress(parsed.value);
}

/** As few pairs as are needed for each endpoint to be in one. */
function pairsOf(sources: readonly EndpointEntry[], targets: readonly EndpointEntry[]): Pair[] {
  const longer = sources.length > targets.length ? sources : targets;
  return longer.flatMap((_, at): Pair[] => {
    const [source, target] = [sources[at % sources.length], targets[at % targets.length]];
    return source === undefined || target === undefined ? [] : [[source, target]];
  });
}
