// The engine's network objects and endpoints, with the plugin calls in the order of libnetwork.

import { Mutex } from '@skein/basics';
import type { Method, NetworkObject } from '@skein/runtimes';
import type { Random } from '../../random';
import { bare } from '../../system/committed';
import type { SimulatedKernel } from '../../system/kernel';
import { addressesOf, type Container, type Endpoint } from './container';
import { EngineError, type PluginClient } from './plugin-client';

export interface EngineObject extends NetworkObject {
  readonly Id: string;
  /** The id of the first pool of each family. With a plugin, the engine never tries another. */
  readonly pools: Readonly<Record<string, string>>;
}

interface EngineNetworksOptions {
  readonly client: PluginClient;
  readonly kernel: SimulatedKernel;
  readonly random: Random;
  readonly namesContainers: boolean;
  readonly newId: () => string;
  readonly onEndpoint: (container: Container) => void;
}

export class EngineNetworks {
  readonly objects = new Map<string, EngineObject>();
  /** The engine creates one endpoint of a network at a time. */
  readonly locks = new Map<string, Mutex>();

  constructor(private readonly options: EngineNetworksOptions) {}

  objectOf(networkId: string): EngineObject | undefined {
    return [...this.objects.values()].find(({ Options }) => Options['net'] === networkId);
  }

  async create(object: NetworkObject): Promise<void> {
    const { client, newId } = this.options;
    const pools: Record<string, string> = {};
    const data = { IPv4Data: [] as object[], IPv6Data: [] as object[] };
    for (const { Subnet: Pool, Gateway } of object.IPAM.Config) {
      const V6 = Pool.includes(':');
      const { PoolID = '' } = await client.call('IpamDriver.RequestPool', {
        Pool,
        V6,
        Options: object.IPAM.Options,
      });
      pools[V6 ? 'ipv6' : 'ipv4'] ??= PoolID;
      data[V6 ? 'IPv6Data' : 'IPv4Data'].push({ AddressSpace: 'skein', Pool, Gateway });
    }
    const Id = newId();
    const Options = { 'com.docker.network.generic': object.Options };
    await client.call('NetworkDriver.CreateNetwork', { NetworkID: Id, Options, ...data });
    if ([...this.objects.values()].some(({ Name }) => Name === object.Name))
      throw new EngineError('the network exists');
    this.objects.set(Id, { ...object, Id, pools });
  }

  async remove(NetworkID: string): Promise<void> {
    this.objects.delete(NetworkID);
    await this.tell('NetworkDriver.DeleteNetwork', { NetworkID });
  }

  async connect(container: Container): Promise<Endpoint> {
    const { client, kernel, newId } = this.options;
    const { networkId, mac = this.randomMac(), isIpv6Disabled = false } = container.spec;
    const object = this.objectOf(networkId);
    if (object === undefined) throw new EngineError('network not found');
    const id = newId();
    const sandbox = `/run/docker/netns/${id}`;
    const endpoint: Endpoint = { id, objectId: object.Id, sandbox, mac, addresses: new Map() };
    try {
      await lockOf(this.locks, object.Id).pass(() =>
        this.createEndpoint(container, object, endpoint),
      );
      kernel.openSandbox(sandbox);
      const { InterfaceName } = await client.call('NetworkDriver.Join', {
        ...idsOf(endpoint),
        SandboxKey: sandbox,
      });
      if (isIpv6Disabled) kernel.sandboxesWithoutIpv6.add(sandbox);
      const addresses = addressesOf(endpoint).filter(
        (address) => !isIpv6Disabled || !address.includes(':'),
      );
      if (!kernel.moveIn(InterfaceName?.SrcName ?? '', { sandbox, mac, addresses }))
        throw new EngineError('failed to get link by name: Link not found');
      return endpoint;
    } catch (thrown) {
      await (container.endpoint ? this.disconnect(container) : this.release(endpoint));
      throw thrown;
    }
  }

  async disconnect(container: Container): Promise<void> {
    const { kernel } = this.options;
    const { endpoint } = container;
    if (endpoint === undefined) return;
    await this.tell('NetworkDriver.Leave', idsOf(endpoint));
    kernel.moveOut(endpoint.sandbox);
    container.endpoint = undefined;
    await this.tell('NetworkDriver.DeleteEndpoint', idsOf(endpoint));
    await this.release(endpoint);
    kernel.closeSandbox(endpoint.sandbox);
  }

  private async createEndpoint(
    container: Container,
    { pools }: EngineObject,
    endpoint: Endpoint,
  ): Promise<void> {
    const { client, namesContainers } = this.options;
    const { name, address = '' } = container.spec;
    const Options = {
      'com.docker.network.endpoint.macaddress': endpoint.mac,
      ...(namesContainers && { 'com.docker.network.endpoint.name': name }),
    };
    for (const [family, PoolID] of Object.entries(pools)) {
      const request = { PoolID, Options, Address: family === 'ipv4' ? address : '' };
      const { Address = '' } = await client.call('IpamDriver.RequestAddress', request);
      endpoint.addresses.set(PoolID, Address);
    }
    const [Address, AddressIPv6] = addressesOf(endpoint);
    const Interface = { Address, AddressIPv6, MacAddress: endpoint.mac };
    await client.call('NetworkDriver.CreateEndpoint', { ...idsOf(endpoint), Interface });
    container.endpoint = endpoint;
    this.options.onEndpoint(container);
  }

  private async release({ addresses }: Endpoint): Promise<void> {
    for (const [PoolID, address] of addresses)
      await this.tell('IpamDriver.ReleaseAddress', { PoolID, Address: bare(address) });
  }

  /** The engine only logs the errors of calls that remove something. */
  private async tell(method: Method, request: object): Promise<void> {
    await this.options.client.call(method, request).catch(() => undefined);
  }

  private randomMac(): string {
    const bytes = Array.from({ length: 4 }, () =>
      this.options.random.between(16, 255).toString(16),
    );
    return ['02', '42', ...bytes].join(':');
  }
}

const idsOf = ({ id, objectId }: Endpoint): object => ({ NetworkID: objectId, EndpointID: id });

export function lockOf<Key>(locks: Map<Key, Mutex>, key: Key): Mutex {
  const lock = locks.get(key) ?? new Mutex();
  locks.set(key, lock);
  return lock;
}
