// Lists what operators have set in networks. It leaves out what containers and their labels have
// caused: implied services, and the ports of labels.

import { goesWithLastUser, keys, maxListedFaults, pageOf } from '@skein/contracts';
import type {
  AgentFault,
  listNetworkSettingsContract,
  NetworkFault,
  NetworkSettingsView,
  ParsedRequestOf,
  ReplyOf,
} from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import { serviceId } from '@skein/share';
import { readAll } from '@skein/store-client';
import type { Feeds } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { KnownService, NetworkEntry } from '../state/entries';
import { hasAdditions } from './operator-additions';

export interface NetworkSettingsOptions extends Needs<'store' | 'view'> {
  readonly feeds: Pick<Feeds, 'feed'>;
}

export class NetworkSettings {
  constructor(private readonly options: NetworkSettingsOptions) {}

  /** The answer has every change that was committed before the request. */
  async list(
    { network: reference, ...page }: ParsedRequestOf<typeof listNetworkSettingsContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof listNetworkSettingsContract>> {
    const { store, view } = this.options;
    const id = reference ? (await view.findNetwork(reference, context.deadline)).id : '';
    const prefix = keys.network(id);
    const { kvs, revision } = await readAll(store, { prefix, keysOnly: true }, { context });
    // The view learns late of revisions that have changed only the keys of other programs.
    const isCurrent = view.revision >= revision;
    const prefixes = isCurrent
      ? []
      : [keys.networks, keys.policies, keys.allServices, keys.allPorts, keys.allRecords];
    await Promise.all(prefixes.map((kind) => view.refresh(kind + id, context.deadline)));

    const versions = new Map(kvs.map(({ key, version }) => [key, version]));
    const versionOf = (network: NetworkEntry) => versions.get(keys.network(network.id));
    const listed = view.state.networks().filter((network) => versionOf(network) !== undefined);
    const settingsOf = (network: NetworkEntry) => this.#settingsOf(network, versionOf(network)!);
    const { items: networks, ...rest } = pageOf(listed, ({ name }) => name, page, settingsOf);
    return { networks, ...rest, revision: view.revision };
  }

  #settingsOf(entry: NetworkEntry, version: number): NetworkSettingsView {
    const { state } = this.options.view;
    const { revision, ...network } = entry;
    const { id } = network;
    const { rules = [], revision: rulesRevision = 0 } = state.policyOf(id) ?? {};
    const services = [...state.servicesOf(id).values()]
      .map(serviceSettingsOf)
      .filter(({ declaration, ports }) => declaration !== undefined || ports.length > 0);
    const publishing = services.filter(({ ports }) => ports.length > 0);
    const hasStopped = state.hostsOf(id).ids(['stopped']).length > 0;
    return {
      network,
      revision,
      rules: [...rules],
      rulesRevision,
      services,
      deviceCount: state.devicesOf(id).size,
      recordCount: state.recordsOf(id).size,
      isOnlyOfCompose: goesWithLastUser(network) && !hasAdditions(state, id, version),
      hasContainers: state.endpointsOf(id).size > 0 || hasStopped,
      hostFaults: this.#faultsOf(entry, new Set(publishing.map(({ name }) => serviceId(id, name)))),
    };
  }

  #faultsOf({ id, vni }: NetworkEntry, serviceIds: ReadonlySet<string>): NetworkFault[] {
    const { view, feeds } = this.options;
    const hosts = view.state.hostsOf(id).ids().sort();
    // A fault without a VNI concerns all networks of its host.
    const isOwn = ({ serviceId, endpointId, vni: faulty = vni }: AgentFault) =>
      serviceId ? serviceIds.has(serviceId) : endpointId === undefined && faulty === vni;
    const faults = hosts.flatMap((host) =>
      (feeds.feed(host)?.faults ?? [])
        .filter(isOwn)
        .map(({ code, message }) => ({ host, code, message })),
    );
    return faults.slice(0, maxListedFaults);
  }
}

function serviceSettingsOf({ name, record, published }: KnownService) {
  const ports = published?.ports.filter(({ fromLabel }) => !fromLabel) ?? [];
  if (record === undefined || record.isImplied) return { name, ports };
  const { options, labels, revision } = record;
  return { name, declaration: { options, labels, revision }, ports };
}
