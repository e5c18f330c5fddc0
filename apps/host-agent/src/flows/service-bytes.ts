// Adds up the bytes of this host's containers by service. The kernel counts them anyway, so this
// costs something only when somebody asks. A service's counts outlast a container that it replaces.

import type { HostState } from '@skein/agent';
import { Mutex } from '@skein/basics';
import type { ServiceBytes, ShareEndpoint } from '@skein/contracts';
import type { linkBytesOf } from '@skein/netlink';
import { givenNames } from '@skein/share';

export interface ServiceCounterOptions extends Pick<HostState, 'share'> {
  readonly linkBytesOf: typeof linkBytesOf;
}

type Bytes = Pick<ServiceBytes, 'sentBytes' | 'receivedBytes'>;
type Service = Omit<ServiceBytes, keyof Bytes>;

const none: Bytes = { sentBytes: 0, receivedBytes: 0 };

export class ServiceCounter {
  /** The last reading of each endpoint, by its id. */
  #readings = new Map<string, Bytes>();
  #totals = new Map<string, ServiceBytes>();
  readonly #mutex = new Mutex();

  constructor(private readonly options: ServiceCounterOptions) {}

  /** Without `networkId`, it reads all networks. */
  read(networkId?: string): Promise<ServiceBytes[]> {
    return this.#mutex.pass(() => this.#read(networkId));
  }

  async #read(networkId: string | undefined): Promise<ServiceBytes[]> {
    const { networks, endpoints } = this.options.share();
    const names = new Map(networks.map(({ id, name }) => [id, name]));
    const readings = new Map<string, Bytes>();
    const totals = new Map<string, ServiceBytes>();
    const asked = new Set<ServiceBytes>();
    for (const endpoint of endpoints.filter(({ sandbox }) => sandbox !== undefined)) {
      const service = serviceOf(endpoint, names.get(endpoint.networkId) ?? '');
      const key = JSON.stringify(service);
      const total = totals.getOrInsert(key, { ...service, ...none, ...this.#totals.get(key) });
      const isAsked = networkId === undefined || networkId === endpoint.networkId;
      const before = this.#readings.get(endpoint.id) ?? none;
      const now = (isAsked ? await this.#bytesOf(endpoint) : undefined) ?? before;
      // A container that has restarted counts from 0.
      const isReset = now.sentBytes < before.sentBytes || now.receivedBytes < before.receivedBytes;
      const start = isReset ? none : before;
      total.sentBytes += now.sentBytes - start.sentBytes;
      total.receivedBytes += now.receivedBytes - start.receivedBytes;
      readings.set(endpoint.id, now);
      if (isAsked) asked.add(total);
    }
    this.#readings = readings;
    this.#totals = totals;
    return [...asked];
  }

  /** Undefined if the container cannot be read, which must not hide the others. */
  async #bytesOf({ sandbox, mac }: ShareEndpoint): Promise<Bytes | undefined> {
    const links = await this.options.linkBytesOf(sandbox?.netns ?? '').catch(() => null);
    return links?.find((link) => link.mac === mac);
  }
}

function serviceOf(endpoint: ShareEndpoint, network: string): Service {
  const { name, service } = givenNames(endpoint);
  const { project, plainName, oneOffOf, sharedName } = endpoint;
  return { network, project, service: plainName ?? service ?? oneOffOf ?? sharedName ?? name };
}
