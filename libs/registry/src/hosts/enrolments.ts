// The networks that each host may know before it has endpoints on them (P5), and networks that a host's engine declares.

import {
  createNetworkContract,
  isChosen,
  partOfList,
  SkeinError,
  type declareNetworkContract,
  type EnrolledNetwork,
  type HostRecord,
  type NetworkRecord,
  type ParsedRequestOf,
  type ReplyOf,
  type enrolmentContract,
} from '@skein/contracts';
import { cidr, cidrText } from '@skein/ip';
import type { Deadline, Messenger, RequestContext } from '@skein/messaging';
import { canonicalJson, hashText, hashToHex, sharedOptionsOf } from '@skein/share';
import type { HostEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import type { Heartbeat } from './roster';

export interface EnrolmentsOptions {
  readonly view: FreshView;
  readonly messenger: Pick<Messenger, 'request'>;
  /** Throws if the host's engine may not create networks. Default: all may. */
  readonly demandDeclares?: ((host: string, context: RequestContext) => Promise<void>) | undefined;
}

type Declaration = ParsedRequestOf<typeof declareNetworkContract>;

/** More than a cluster has hosts. Limits the memory for labels that no host has any more. */
const maxMarks = 16_384;

export class Enrolments {
  readonly #options: EnrolmentsOptions;
  /** By the labels of hosts, since nothing else of a host selects its networks. Each heartbeat needs its mark. */
  readonly #marks = new Map<string, string>();
  #marksAtChange = 0;

  constructor(options: EnrolmentsOptions) {
    this.#options = options;
  }

  async of(
    hostId: string,
    deadline: Deadline,
    cursor?: string,
  ): Promise<ReplyOf<typeof enrolmentContract>> {
    const host = await this.#options.view.findHost(hostId, deadline);
    const all = this.#networksOf(host).map(enrolledNetwork);
    const { items: networks, ...more } = partOfList(all, ({ id }) => id, { cursor });
    return { networks, mark: this.#markOf(host), ...more };
  }

  async one(
    hostId: string,
    reference: string,
    deadline: Deadline,
  ): Promise<ReplyOf<typeof enrolmentContract>> {
    const host = await this.#options.view.findHost(hostId, deadline);
    const network = await this.#options.view.findNetwork(reference, deadline);
    demandEnrolled(network, host);
    return { networks: [enrolledNetwork(network)], mark: this.#markOf(host) };
  }

  /** Whether the host has an outdated list of networks. False for a host that does not send its mark. */
  isNew({ host: hostId, enrolment }: Heartbeat): boolean {
    const host = this.#options.view.state.host(hostId);
    return enrolment !== undefined && host !== undefined && enrolment !== this.#markOf(host);
  }

  /** Creates the network, or returns the existing one if it has these subnets. */
  async declare({ host: hostId, network: spec }: Declaration, context: RequestContext) {
    const { view, messenger, demandDeclares } = this.#options;
    const host = await view.findHost(hostId, context.deadline);
    try {
      // An existing network is only described, which needs no permission.
      if (view.network(spec.name) === undefined) await demandDeclares?.(hostId, context);
      const { network, revision } = await messenger.request(createNetworkContract, spec, {
        context,
      });
      await view.demandReached(revision, context.deadline);
      return { network };
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'network_name_taken') throw thrown;
    }
    const { revision: _, ...known } = await view.findNetwork(spec.name, context.deadline);
    demandEnrolled(known, host);
    const missing = (spec.subnets ?? []).find(
      (one) => !known.subnets.some((each) => each.cidr === canonical(one.cidr)),
    );
    if (missing === undefined) return { network: known };
    const has = known.subnets.map((each) => each.cidr);
    const message = `Network '${known.name}' has ${has.join(', ')}, not ${missing.cidr}`;
    const facts = { network: known.name, subnets: has, asked: missing.cidr };
    throw new SkeinError('network_differs', message, { field: 'network.subnets', facts });
  }

  #networksOf(host: HostEntry): NetworkEntry[] {
    return this.#options.view.state
      .networks()
      .filter((network) => network.attachable && isChosen(network, host));
  }

  #markOf(host: HostEntry): string {
    const { view } = this.#options;
    if (this.#marksAtChange !== view.networkChanges || this.#marks.size > maxMarks)
      this.#marks.clear();
    this.#marksAtChange = view.networkChanges;
    const labels = JSON.stringify(host.labels);
    const known = this.#marks.get(labels);
    if (known !== undefined) return known;
    const networks = this.#networksOf(host).map((each) => [each.id, each.revision]);
    const mark = hashToHex(hashText(canonicalJson(networks.sort())));
    this.#marks.set(labels, mark);
    return mark;
  }
}

/** Throws `network_not_attachable` or `host_not_enrolled`. */
export function demandEnrolled(network: NetworkRecord, host: HostRecord): void {
  const facts = { network: network.name, host: host.id };
  if (!network.attachable) {
    const message = `Network '${network.name}' is not attachable`;
    throw new SkeinError('network_not_attachable', message, { field: 'network', facts });
  }
  if (isChosen(network, host)) return;
  const message = `Network '${network.name}' is for other hosts: ${network.labels['hosts']}`;
  throw new SkeinError('host_not_enrolled', message, { field: 'network', facts });
}

function enrolledNetwork(network: NetworkRecord): EnrolledNetwork {
  const { id, name, subnets, internal, labels } = network;
  return { id, name, subnets, internal, labels, ...sharedOptionsOf(network) };
}

function canonical(text: string): string {
  return cidrText(cidr(text));
}
