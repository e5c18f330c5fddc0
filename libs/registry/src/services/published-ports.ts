// Publishes and unpublishes the ports of services, waits for the hosts (P6), and tells what has become of the ports.

import {
  featureMissing,
  keys,
  maxListedFaults,
  needOf,
  SkeinError,
  type ParsedRequestOf,
  type Publishing,
  type publishPortsContract,
  type ReplyOf,
  type unpublishPortsContract,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import {
  formatPort,
  lackedForPorts,
  parsePorts,
  portsOverlap,
  publishLabel,
  selects,
  serviceId,
  usedAddressesOf,
  type PublishedPort,
  withTraffic,
} from '@skein/share';
import type { Needs } from '../needs';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { Handshakes } from '../tunnel/tunnel-status';
import { portsOfLabels, type PortLabels } from './port-labels';
import type { PortRecords } from './port-records';
import { namedPorts, planPorts, withPublished, type PortsChange } from './port-rules';

export interface PublishedPortsOptions extends Needs<'view' | 'feeds'> {
  readonly handshakes: Handshakes;
  readonly records: PortRecords;
  readonly labels: PortLabels;
  readonly restore: { demandMerged(context: RequestContext): Promise<void> };
}

type Changed = ReplyOf<typeof publishPortsContract>;

const nothing = { hostCount: 0, unsupportedHosts: [], masqueraded: [], hostFaults: [] };

export class PublishedPorts {
  constructor(private readonly options: PublishedPortsOptions) {}

  async publish(
    request: ParsedRequestOf<typeof publishPortsContract>,
    context: RequestContext,
  ): Promise<Changed> {
    const { hosts = {}, service: name } = request;
    const selector = Object.keys(hosts).length === 0 ? {} : { hosts };
    const added = request.ports
      .flatMap((text) => parsePorts(text))
      .map((port) => ({ ...port, ...selector }));
    return this.#change(request, context, (network, known) => {
      const { state } = this.options.view;
      const changes = planPorts(state, network, name, withPublished(known, added));
      const chosen = this.#chosenHosts(network, added);
      const lacked = chosen.map((host) => lackedForPorts(host, network)[0]);
      const [feature] = lacked;
      if (feature === undefined || lacked.includes(undefined)) return changes;
      const lacking = chosen.filter((_, at) => lacked[at] === feature);
      throw featureMissing(network, needOf(feature), lacking, 'hosts');
    });
  }

  async unpublish(
    request: ParsedRequestOf<typeof unpublishPortsContract>,
    context: RequestContext,
  ): Promise<Changed> {
    const { service: name, ports } = request;
    const given = ports === 'all' ? undefined : ports.flatMap((text) => parsePorts(text));
    return this.#change(request, context, ({ id: networkId }, known) => {
      const removed = given === undefined ? known : namedPorts(name, known, given);
      const asking = this.options.labels.asking().get(serviceId(networkId, name)) ?? [];
      const labeled = portsOfLabels(asking);
      const held = removed.find(
        (port) => port.fromLabel && labeled.some((each) => portsOverlap(each, port)),
      );
      if (held !== undefined) {
        const message = `Port ${formatPort(held)} comes from the label ${publishLabel} of ${asking[0]?.name}: create the containers again without it`;
        throw new SkeinError('invalid_request', message, { field: 'ports' });
      }
      return [{ networkId, name, ports: known.filter((port) => !removed.includes(port)) }];
    });
  }

  /** For a service that is deleted. Returns the revision. */
  clear(networkId: string, name: string, context: RequestContext): Promise<number> {
    return this.options.records.change(() => [{ networkId, name, ports: [] }], context);
  }

  /** Undefined if the service has no ports, and no label asks for any in vain. */
  describe(network: NetworkEntry, name: string): Publishing | undefined {
    const { view, feeds, labels } = this.options;
    const id = serviceId(network.id, name);
    const service = view.state.servicesOf(network.id).get(name);
    const labelFaults = labels.faultsOf(id).slice(0, maxListedFaults);
    if (service?.published === undefined) {
      return labelFaults.length === 0 ? undefined : { ...nothing, ports: [], labelFaults };
    }
    const { ports } = service.published;
    const endpoints = service.describe().backends.map(({ endpoint }) => endpoint);
    const needed = [
      ...this.#chosenHosts(network, ports),
      ...endpoints.flatMap(({ host }) => view.state.host(host) ?? []),
    ];
    const unsupported = needed.filter((host) => lackedForPorts(host, network).length > 0);
    const accepting = [...service.accepted.keys()].filter(
      (host) => view.state.host(host)?.state === 'up',
    );
    const hostFaults = accepting
      .sort()
      .flatMap((host) =>
        (feeds.feed(host)?.faults ?? [])
          .filter((fault) => fault.serviceId === id)
          .map(({ code, message }) => ({ host, code, message })),
      );
    const masqueraded = endpoints.filter((endpoint) => isMasqueraded(endpoint, ports));
    return {
      ports,
      hostCount: accepting.length,
      unsupportedHosts: [...new Set(unsupported.map((host) => host.id))]
        .sort()
        .slice(0, maxListedFaults),
      masqueraded: masqueraded
        .map((each) => each.name)
        .sort()
        .slice(0, maxListedFaults),
      labelFaults,
      hostFaults: hostFaults.slice(0, maxListedFaults),
    };
  }

  async #change(
    request: Omit<ParsedRequestOf<typeof unpublishPortsContract>, 'ports'>,
    context: RequestContext,
    plan: (network: NetworkEntry, known: readonly PublishedPort[]) => readonly PortsChange[],
  ): Promise<Changed> {
    const { network: reference, service: name, waitMs } = request;
    const { view, handshakes, records, restore } = this.options;
    const { state } = view;
    if (view.isRestored) await restore.demandMerged(context);
    const network = await view.findNetwork(reference, context.deadline);
    const service = () => state.servicesOf(network.id).get(name);
    const planned = (): readonly PortsChange[] => {
      if (service() === undefined && !view.endpointNamed(network.id, name))
        throw notFound(network, name);
      return plan(network, service()?.published?.ports ?? []);
    };
    const earlier = state.hostsOf(network.id).ids(['ports']);
    const revision = await records.change(planned, context).catch(async (thrown: unknown) => {
      const { code } = SkeinError.from(thrown);
      if (code !== 'service_not_found' && code !== 'port_taken') throw thrown;
      // The service may have been created, or the other network deleted, a moment ago.
      await view.refresh(keys.services(network.id), context.deadline);
      return records.change(planned, context);
    });
    const hosts = () => [...earlier, ...state.hostsOf(network.id).ids(withTraffic)];
    const from = state.hostsOf(network.id).ids(['ports']);
    const programmed = await handshakes.programmed(network.id, hosts, { from, revision, waitMs });
    const publishing = this.describe(network, name) ?? { ...nothing, ports: [], labelFaults: [] };
    const hostFaults = [...publishing.hostFaults, ...(programmed.hostFaults ?? [])];
    const behind = new Set([...programmed.behind, ...hostFaults.map(({ host }) => host)]);
    return {
      ...publishing,
      hostFaults: hostFaults.slice(0, maxListedFaults),
      behind: [...behind].sort(),
      revision,
    };
  }

  #chosenHosts(network: NetworkEntry, ports: readonly PublishedPort[]) {
    return this.options.view.state
      .hosts()
      .filter((host) => ports.some((port) => selects(port, host, network)));
  }
}

/** Whether its answers to one of the ports would leave by another network. */
function isMasqueraded(endpoint: EndpointEntry, ports: readonly PublishedPort[]): boolean {
  return usedAddressesOf(endpoint).some((own) => {
    const isIpv6 = own.includes(':');
    const isUsed = ports.some(({ address }) => (address?.includes(':') ?? isIpv6) === isIpv6);
    return isUsed && endpoint.defaultRoutes?.includes(isIpv6 ? 'ipv6' : 'ipv4') !== true;
  });
}

function notFound({ name: network }: NetworkEntry, service: string): SkeinError {
  const message = `Service '${service}' not found on network ${network}: start its containers first, or use \`skein service create ${network} ${service}\``;
  const facts = { network, service };
  return new SkeinError('service_not_found', message, { field: 'service', facts });
}
