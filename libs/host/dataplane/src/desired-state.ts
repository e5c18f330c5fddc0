// Keeps a kernel's wanted objects in step with the host's share. It splits the share into items,
// and asks the features only about the items that were added or removed.

import { withPrefix } from '@skein/ip';
import { KernelState, type KernelObject, type MappedAddress, type Opening } from '@skein/kernel';
import { egressHostsOf, hasEgress, usesTunnel } from '@skein/share';
import { canonical, canonicalAddress } from './address-text';
import { bridgeNetfilter } from './bridge-netfilter';
import { onDevice } from './fast-path';
import { Devices } from './devices/devices';
import { features } from './features';
import { httpsPortObjects } from './https-port';
import { localAddressOf } from './overlay/paths';
import { egressChoiceObjects } from './uplink/egress-choice';
import { emptyEgressView, routeTaken, type EgressView } from './uplink/egress-plan';
import { uplinkHost } from './uplink/uplink-host';
import { Uses, type Verb } from './policy/network-policy';
import { Policies } from './policy/policies';
import { proxiedPortObjects } from './policy/proxied-ports';
import { hasPort } from './share';
import type {
  HostedNetwork,
  ItemChange,
  KernelLimits,
  Member,
  NetworkItem,
  OverlayEndpoint,
  OverlayNetwork,
  OverlayService,
  OverlaySettings,
  OverlayShare,
  RemoteHost,
  ShareItem,
  TunnelPath,
} from './share';
import type { TunnelPlan } from './tunnel/tunnel-plan';
import { TunnelState } from './tunnel/tunnel-state';
import { hasUplink, isUplinkAddress, uplinkOf } from './uplink-plan';
import { bridgeGuardObjects, dockerBridge, type BridgeGuard } from './policy/bridge-guard';
import { mappedPortObjects, mappedPortsLink } from './services/mapped-ports';

interface KnownNetwork extends HostedNetwork {
  /** For each other host, the number of reasons that make it a member. */
  readonly members: Uses<string>;
  readonly local: Set<string>;
  /** The number of members without a direct path. */
  indirect: number;
  hasTunnel: boolean;
  /** The number of services with an address. */
  addressed: number;
}

type ChangingSettings = KernelLimits &
  Pick<OverlaySettings, 'gsoMaxBytes' | 'hasFastPath' | 'arePortsClosed' | 'openBridges'> &
  Partial<Pick<OverlaySettings, 'vtep' | 'localAddress'>>;

export class DesiredState {
  readonly kernel = new KernelState();
  readonly policies = new Policies(this.kernel);
  readonly devices = new Devices(this.kernel);
  #settings: OverlaySettings;
  #hosts = new Map<string, RemoteHost>();
  readonly #tunnel: TunnelState;
  #plan: TunnelPlan | undefined;
  /** By host id, also for peers that are not in the share. */
  readonly #paths = new Map<string, TunnelPath>();
  /** The plan, or the list of networks with a device in the tunnel, has changed. */
  #isTunnelDue = false;
  #vnis: readonly number[] = [];
  #members: readonly Member[] = [];
  /** Undefined if the networks have changed since `#ofBridge` was derived. */
  #bridgeGuard: BridgeGuard | undefined;
  #ofBridge: readonly KernelObject[] = [];
  #ofProxies: readonly KernelObject[] = [];
  #egressView = emptyEgressView;
  /** All by id. */
  readonly #networks = new Map<string, KnownNetwork>();
  readonly #endpoints = new Map<string, OverlayEndpoint>();
  readonly #services = new Map<string, OverlayService>();

  constructor(settings: OverlaySettings) {
    this.#settings = { ...settings, vtep: canonical(settings.vtep) };
    this.#tunnel = new TunnelState(this.kernel, this.#settings);
    for (const object of httpsPortObjects(settings)) this.kernel.want(object);
  }

  /** Whether the tunnel namespace is wanted. */
  get hasTunnel(): boolean {
    return this.#tunnel.isUsed;
  }

  get networks(): HostedNetwork[] {
    return [...this.#networks.values()];
  }

  /** Networks, endpoints and services that are the same objects as in the last share are not derived again. */
  setShare(share: OverlayShare): void {
    const hosts = new Map(
      share.hosts.map(({ id, vtep }) => [
        id,
        { id, vtep: canonical(vtep), tunnel: this.#paths.get(id) },
      ]),
    );
    const hasMoved = (host: string) => hosts.get(host)?.vtep !== this.#hosts.get(host)?.vtep;
    const networks = new Set(share.networks);
    const endpoints = new Set(share.endpoints);
    const services = new Set(share.services);
    const stale = [...this.#networks.values()].filter(
      ({ network }) =>
        !networks.has(network) || entryMembers(network).some(({ host }) => hasMoved(host)),
    );
    const staleIds = new Set(stale.map(({ network }) => network.id));
    this.#deriveMembers('drop', this.#members);
    for (const service of this.#services.values()) {
      const isStale = staleIds.has(service.networkId) || !services.has(service);
      const others = [...publishedBackends(service), ...publishedMembers(service)];
      if (isStale || others.some(({ host }) => hasMoved(host))) this.#removeService(service.id);
    }
    for (const endpoint of this.#endpoints.values()) {
      if (hasMoved(endpoint.host) || staleIds.has(endpoint.networkId) || !endpoints.has(endpoint))
        this.#remove(endpoint.id);
    }
    for (const known of stale) {
      this.#deriveNetwork('drop', known);
      this.#networks.delete(known.network.id);
    }
    this.#hosts = hosts;
    this.#setVnis(share.networks.map(({ vni }) => vni).sort((one, other) => one - other));
    for (const network of share.networks) {
      if (this.#networks.has(network.id)) continue;
      const netns = `${this.#settings.netnsPrefix}${network.vni}`;
      const known: KnownNetwork = {
        network,
        netns,
        members: new Uses(),
        local: new Set(),
        indirect: 0,
        addressed: 0,
        hasTunnel: usesTunnel(network),
      };
      this.#networks.set(network.id, known);
      this.#deriveNetwork('want', known);
    }
    for (const endpoint of share.endpoints) {
      if (!this.#endpoints.has(endpoint.id)) this.#add(endpoint);
    }
    for (const service of services) {
      if (!this.#services.has(service.id)) this.#addService(service);
    }
    this.#members = share.members ?? [];
    this.#deriveMembers('want', this.#members);
    this.#followTunnel();
  }

  /** Only the peers that differ from the last plan are derived again, with their rows. */
  setTunnel(plan: TunnelPlan | undefined): void {
    if (plan === this.#plan) return;
    this.#plan = plan;
    const paths = this.#tunnel.setPlan(plan);
    for (const [id, path] of paths) {
      if (JSON.stringify(path) === JSON.stringify(this.#paths.get(id))) paths.delete(id);
    }
    if (paths.size > 0) this.#changePaths(paths);
    this.#isTunnelDue = true;
    this.#followTunnel();
  }

  /** Call after each change of the share too, since the mapped ports need their networks. */
  setBridgeGuard(guard: BridgeGuard): void {
    if (guard === this.#bridgeGuard) return;
    this.#bridgeGuard = guard;
    const { device = dockerBridge, mapped = [] } = guard;
    for (const object of this.#ofBridge) this.kernel.drop(object);
    this.#ofBridge = [
      ...bridgeGuardObjects(guard, this.#settings.netnsPrefix),
      ...this.networks.flatMap((item) => {
        const own = mapped.filter(({ networkId }) => networkId === item.network.id);
        if (own.length === 0) return [];
        const cached = onDevice(item, mappedPortsLink, 'port', this.#settings);
        return [...mappedPortObjects(item, device, own), ...cached];
      }),
    ];
    for (const object of this.#ofBridge) this.kernel.want(object);
  }

  /** Call after the policies have settled. */
  followMappedPorts(mapped: readonly MappedAddress[] = []): void {
    if (mapped.length + this.#ofProxies.length === 0) return;
    const objects = proxiedPortObjects(this.networks, mapped, this.policies, this.#settings);
    if (JSON.stringify(objects) === JSON.stringify(this.#ofProxies)) return;
    for (const object of this.#ofProxies) this.kernel.drop(object);
    this.#ofProxies = objects;
    for (const object of objects) this.kernel.want(object);
  }

  setEgressView(view: EgressView): void {
    if (view === this.#egressView) return;
    for (const item of this.networks) this.#deriveEgressChoice('drop', item);
    this.#egressView = view;
    for (const item of this.networks) this.#deriveEgressChoice('want', item);
  }

  /** Returns the outbound connections that a new one would not leave with the same address. */
  reroutedAmong(netns: string, openings: readonly Opening[]): Opening[] {
    const known = [...this.#networks.values()].find((item) => item.netns === netns);
    if (known === undefined) return [];
    const selectorsOf = new Map(
      [...known.local].flatMap((id) => {
        const { addresses = [], selectors } = this.#endpoints.get(id) ?? {};
        return addresses.map((text) => [canonicalAddress(text), selectors] as const);
      }),
    );
    const { ownAddresses } = this.#egressView;
    const ofUplink = uplinkOf(known.network, this.#settings).families.map(({ inner }) => inner);
    return openings.filter(({ client, server, sentAs = client }) => {
      if (!selectorsOf.has(client) || !isUplinkAddress(sentAs)) return false;
      const selectors = selectorsOf.get(client);
      const route = routeTaken(known.network, ownAddresses, { server, selectors });
      return route ? sentAs !== route.transitAddress : !ofUplink.includes(sentAs);
    });
  }

  /**
   * Call before the share that has it. Undefined: the other hosts know this one by its own address.
   */
  setStandIn(standIn: string | undefined): void {
    const own = localAddressOf(this.#settings);
    this.setSettings({ vtep: standIn ?? own, localAddress: standIn && own });
  }

  /** For the settings that change while the agent runs. Returns whether they differ from those before. */
  setSettings(changed: ChangingSettings): boolean {
    const before = this.#settings;
    const names = Object.keys(changed) as (keyof ChangingSettings)[];
    if (names.every((name) => changed[name] === before[name])) return false;
    const hosts = [...this.#hosts.values()];
    const networks = this.networks.map(({ network }) => network);
    const endpoints = [...this.#endpoints.values()];
    const services = [...this.#services.values()];
    const members = this.#members;
    // Objects must be dropped with the settings from which they were derived.
    this.setShare({ hosts: [], networks: [], endpoints: [] });
    this.#settings = { ...before, ...changed };
    this.setShare({ hosts, networks, endpoints, services, members });
    return true;
  }

  /** Call with the objects that were found in the host's namespace, before they are compared. */
  followHost(found: readonly KernelObject[]): void {
    const lanDevices = Object.fromEntries(
      found.flatMap((each) => (each.kind === 'forwarding' ? [[each.family, each.devices]] : [])),
    );
    if (JSON.stringify(lanDevices) === JSON.stringify(this.#settings.lanDevices)) return;
    const known = [...this.#networks.values()];
    const items = known.filter(({ network }) => hasUplink(network)).map(networkItem);
    for (const item of items) this.#derive('drop', item, [uplinkHost]);
    this.#settings = { ...this.#settings, lanDevices };
    for (const item of items) this.#derive('want', item, [uplinkHost]);
  }

  /** For a share whose hosts and networks are the same as before. */
  changeEndpoints(changes: readonly ItemChange<OverlayEndpoint>[]): void {
    for (const { before } of changes) if (before !== undefined) this.#remove(before.id);
    for (const { after } of changes) if (after !== undefined) this.#add(after);
    this.#followTunnel();
  }

  /** For a share whose hosts and networks are the same as before. */
  changeServices(changes: readonly ItemChange<OverlayService>[]): void {
    for (const { before } of changes) if (before !== undefined) this.#removeService(before.id);
    for (const { after } of changes) if (after !== undefined) this.#addService(after);
    this.#followTunnel();
  }

  /** Derives the rows and the membership of these hosts again. */
  #changePaths(paths: ReadonlyMap<string, TunnelPath | undefined>): void {
    const isChanged = ({ host }: Member): boolean => paths.has(host);
    const endpoints = [...this.#endpoints.values()].filter(isChanged);
    for (const service of this.#services.values())
      endpoints.push(...publishedBackends(service).filter(isChanged));
    const members = [
      ...this.#members,
      ...this.networks.flatMap(({ network }) => entryMembers(network)),
      ...[...this.#services.values()].flatMap(publishedMembers),
    ].filter(isChanged);
    const derive = (verb: Verb): void => {
      this.#deriveMembers(verb, members);
      for (const endpoint of endpoints) this.#deriveEndpoint(verb, endpoint);
    };
    derive('drop');
    for (const [id, tunnel] of paths) {
      if (tunnel === undefined) this.#paths.delete(id);
      else this.#paths.set(id, tunnel);
      const host = this.#hosts.get(id);
      if (host !== undefined) this.#hosts.set(id, { ...host, tunnel });
    }
    derive('want');
  }

  /** Gives each network a device in the tunnel while it needs one. */
  #followTunnel(): void {
    if (!this.#isTunnelDue) return;
    this.#isTunnelDue = false;
    for (const known of this.#networks.values()) {
      const hasTunnel = usesTunnel(known.network) || known.indirect > 0;
      if (hasTunnel === known.hasTunnel) continue;
      this.#derive('drop', networkItem(known));
      known.hasTunnel = hasTunnel;
      this.#derive('want', networkItem(known));
    }
    this.#tunnel.setNetworks(this.networks.flatMap((each) => (each.hasTunnel ? each.network : [])));
  }

  #setVnis(vnis: readonly number[]): void {
    if (vnis.join() === this.#vnis.join()) return;
    if (this.#vnis.length > 0) this.#derive('drop', { type: 'host', vnis: this.#vnis });
    if (vnis.length > 0) this.#derive('want', { type: 'host', vnis });
    this.#vnis = vnis;
  }

  #add(endpoint: OverlayEndpoint): void {
    if (!this.#networks.has(endpoint.networkId)) return;
    this.#endpoints.set(endpoint.id, endpoint);
    this.#deriveEndpoint('want', endpoint);
  }

  #remove(id: string): void {
    const endpoint = this.#endpoints.get(id);
    if (endpoint === undefined) return;
    this.#endpoints.delete(id);
    this.#deriveEndpoint('drop', endpoint);
  }

  #addService(service: OverlayService): void {
    if (!this.#networks.has(service.networkId)) return;
    this.#services.set(service.id, service);
    this.#deriveService('want', service);
  }

  #removeService(id: string): void {
    const service = this.#services.get(id);
    if (service === undefined) return;
    this.#services.delete(id);
    this.#deriveService('drop', service);
  }

  #deriveNetwork(verb: Verb, known: KnownNetwork): void {
    this.policies.deriveNetwork(verb, known, this.#settings.self);
    this.#bridgeGuard = undefined;
    this.#isTunnelDue ||= known.hasTunnel;
    this.#derive(verb, networkItem(known));
    this.#deriveEgressChoice(verb, known);
    this.#deriveMembers(verb, entryMembers(known.network));
  }

  #deriveEgressChoice(verb: Verb, item: NetworkItem): void {
    if (!hasEgress(item.network)) return;
    for (const object of egressChoiceObjects(item, this.#egressView)) this.kernel[verb](object);
  }

  #deriveMembers(verb: Verb, members: readonly Member[]): void {
    for (const { networkId, host: id } of members) {
      const known = this.#networks.get(networkId);
      const host = id === this.#settings.self ? undefined : this.#hosts.get(id);
      if (known !== undefined && host !== undefined) this.#deriveMember(verb, known, host);
    }
  }

  #deriveService(verb: Verb, service: OverlayService): void {
    const known = this.#networks.get(service.networkId) as KnownNetwork;
    const { network, netns } = known;
    this.#derive(verb, { type: 'service', network, netns, service });
    if (service.addresses.length > 0 || service.formerAddresses) this.#countAddressed(verb, known);
    this.#deriveMembers(verb, publishedMembers(service));
    for (const backend of publishedBackends(service)) {
      if (backend.host !== this.#settings.self) this.#deriveEndpoint(verb, backend);
    }
  }

  #countAddressed(verb: Verb, known: KnownNetwork): void {
    const after = known.addressed + (verb === 'want' ? 1 : -1);
    const isSwitching = known.addressed === 0 || after === 0;
    if (isSwitching) this.#derive('drop', networkItem(known), [bridgeNetfilter]);
    known.addressed = after;
    if (isSwitching) this.#derive('want', networkItem(known), [bridgeNetfilter]);
  }

  #deriveEndpoint(verb: Verb, endpoint: OverlayEndpoint): void {
    const known = this.#networks.get(endpoint.networkId) as KnownNetwork;
    const { network, netns, local } = known;
    this.policies.deriveEndpoint(verb, endpoint);
    if (endpoint.host === this.#settings.self) {
      if (endpoint.device !== undefined) this.devices.derive(verb, known, endpoint);
      if (!hasPort(endpoint)) return;
      if (verb === 'want') local.add(endpoint.id);
      else local.delete(endpoint.id);
      return this.#derive(verb, { type: 'local', network, netns, endpoint });
    }
    // A share contains every host of its endpoints. Without a host there is no VTEP, so the endpoint gets no row.
    const host = this.#hosts.get(endpoint.host);
    if (host === undefined) return;
    this.#deriveMember(verb, known, host);
    this.#derive(verb, { type: 'remote', network, netns, endpoint, host });
  }

  #deriveMember(verb: Verb, known: KnownNetwork, host: RemoteHost): void {
    const { network, netns, members } = known;
    if (!members.count(verb, host.id)) return;
    this.#derive(verb, { type: 'member', network, netns, host });
    if (host.tunnel?.isIndirect !== true) return;
    known.indirect += verb === 'want' ? 1 : -1;
    this.#isTunnelDue = true;
  }

  /**
   * Features are pure, so an item that is removed gives the objects that it gave when it was added.
   */
  #derive(verb: Verb, item: ShareItem, asked = features): void {
    for (const feature of asked) {
      for (const object of feature(item, this.#settings)) this.kernel[verb](object);
    }
  }
}

function networkItem({ network, netns, hasTunnel, addressed }: KnownNetwork): ShareItem {
  const hasServiceAddresses = addressed > 0;
  return { type: 'network', network, netns, hasServiceAddresses, ...(hasTunnel && { hasTunnel }) };
}

/** Returns the hosts that the network's item names, which need not have endpoints in the share. */
function entryMembers(network: OverlayNetwork): Member[] {
  const { id: networkId, entryHosts = [], egressClients = [] } = network;
  const hosts = [...entryHosts, ...egressHostsOf(network), ...egressClients];
  return hosts.map((host) => ({ networkId, host }));
}

function publishedMembers({ networkId, ports = [], backendHosts = [] }: OverlayService): Member[] {
  return ports.length === 0 ? [] : backendHosts.map((host) => ({ networkId, host }));
}

/** A host that only publishes a service gets no endpoints (P5), so the rows for its backends come from the service. */
function publishedBackends({ networkId, ports = [], backends }: OverlayService): OverlayEndpoint[] {
  if (ports.length === 0) return [];
  return backends.map(({ endpointId, host, mac, addresses, selectors }) => ({
    id: endpointId,
    networkId,
    host,
    mac,
    selectors,
    addresses: addresses.map(withPrefix),
  }));
}
