// The networks that each host may know before it has endpoints on them (P5).

import {
  pageOfList,
  SkeinError,
  type EnrolledNetwork,
  type enrolmentContract,
  type HostRecord,
  type NetworkRecord,
  type ReplyOf,
} from '@skein/contracts';
import type { Deadline } from '@skein/messaging';
import { isChosen, canonicalJson, hashText, hashToHex, sharedOptionsOf } from '@skein/share';
import type { HostEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import type { Heartbeat } from './roster';

export interface EnrolmentsOptions {
  readonly view: FreshView;
}

/** More than a cluster has hosts. Limits the memory for labels that no host has any more. */
const maxMarks = 16_384;

export class Enrolments {
  /** By the labels of hosts, since nothing else of a host selects its networks. Each heartbeat needs its mark. */
  readonly #marks = new Map<string, string>();
  #marksAtChange = 0;

  constructor(private readonly options: EnrolmentsOptions) {}

  async of(
    hostId: string,
    deadline: Deadline,
    cursor?: string,
  ): Promise<ReplyOf<typeof enrolmentContract>> {
    const host = await this.options.view.findHost(hostId, deadline);
    const all = this.#networksOf(host).map((network) => enrolledNetwork(network));
    const { items: networks, ...more } = pageOfList(all, ({ id }) => id, { cursor });
    return { networks, mark: this.#markOf(host), ...more };
  }

  async one(
    hostId: string,
    reference: string,
    deadline: Deadline,
  ): Promise<ReplyOf<typeof enrolmentContract>> {
    const host = await this.options.view.findHost(hostId, deadline);
    const network = await this.options.view.findNetwork(reference, deadline);
    demandEnrolled(network, host);
    return { networks: [enrolledNetwork(network)], mark: this.#markOf(host) };
  }

  /** Whether the host has an outdated list of networks. False for a host that does not send its mark. */
  isNew({ host: hostId, enrolment }: Heartbeat): boolean {
    const host = this.options.view.state.host(hostId);
    return enrolment !== undefined && host !== undefined && enrolment !== this.#markOf(host);
  }

  #networksOf(host: HostEntry): NetworkEntry[] {
    return this.options.view.state
      .networks()
      .filter((network) => network.attachable && isChosen(network, host));
  }

  #markOf(host: HostEntry): string {
    const { view } = this.options;
    if (this.#marksAtChange !== view.networkChanges || this.#marks.size > maxMarks)
      this.#marks.clear();
    this.#marksAtChange = view.networkChanges;
    const labels = JSON.stringify([host.labels, host.trustedLabels]);
    return this.#marks.getOrInsertComputed(labels, () => {
      const networks = this.#networksOf(host).map((network) => [network.id, network.revision]);
      return hashToHex(hashText(canonicalJson(networks.sort())));
    });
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
