// The records from which shares are derived, their changes, and the items in a share. Only the fields that matter here, so that this
// core needs neither contracts nor store.

import type { Device, DeviceHost } from './devices/device';
import type { Listings } from './discovery/listing';
import type { HostOptions } from './host-options';
import type { PolicyRule } from './policy/policy';
import type { PublishedPort, SharedPort } from './services/published-port';
import type { ServiceOptions } from './services/service-options';
import type { Stamp } from './stamp';
import type { EgressRoutes } from './uplink/egress-routes';
import type { EncryptionStage, StoredStage, TunnelFact, TunnelPeer } from './tunnel/tunnel';

export type AddressFamily = 'ipv4' | 'ipv6';

export interface SubnetFact {
  cidr: string;
  range?: string | undefined;
  gateway: string;
  reserved: Record<string, string>;
}

export interface SandboxFact {
  netns: string;
  interface?: string | undefined;
}

/** A committed network. */
export interface NetworkFact extends Readonly<HostOptions> {
  readonly id: string;
  readonly name: string;
  readonly vni: number;
  readonly internal: boolean;
  readonly subnets: SubnetFact[];
  /** For each prefix, the name of an endpoint or a floating address. */
  readonly routes?: Readonly<Record<string, string>> | undefined;
  readonly egressRoutes?: EgressRoutes | undefined;
  readonly isFencePending?: true | undefined;
  readonly encryptionStage?: StoredStage | undefined;
  readonly timesDecrypted?: number | undefined;
  /** The configured MTU. Absent: derived from the underlay. */
  readonly mtu?: number | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** A committed host. */
export interface HostFact {
  readonly id: string;
  readonly vtep: string;
  readonly underlayMtu: number;
  /** The paths to other hosts that carry less than its link. Absent: none. */
  readonly pathMtus?: readonly { readonly host: string; readonly mtu: number }[] | undefined;
  readonly state: 'up' | 'down';
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly trustedLabels?: Readonly<Record<string, string>> | undefined;
  /** Absent: its agent reports none. */
  readonly features?: readonly string[] | undefined;
  /** By feature: why the host lacks it. */
  readonly missingFeatures?: Readonly<Record<string, string>> | undefined;
  readonly tunnel?: TunnelFact | undefined;
  readonly gossip?: string | undefined;
  /** Absent: it is not behind NAT. */
  readonly publicAddress?: string | undefined;
  /** By slot: the port of its tunnel outside its NAT. Absent: the same as inside. */
  readonly publicPorts?: Readonly<Partial<Record<'0' | '1', number>>> | undefined;
  readonly isRelay?: true | undefined;
  readonly isTrafficDrained?: true | undefined;
}

export type UnreadyFact = 'starting' | 'unhealthy' | 'paused' | 'stopping' | 'stopped';

/**
 * Why a kept endpoint gives way before others. A `spare` waits for a new container. A `job` is a
 * stopped container without a restart policy.
 */
export type KeptAs = 'spare' | 'job';

/** A committed endpoint. */
export interface EndpointFact {
  readonly id: string;
  readonly networkId: string;
  readonly host: string;
  readonly name: string;
  readonly aliases: string[];
  readonly service?: string | undefined;
  /** Names that it shares with the endpoints that hold them. */
  readonly shared?: { readonly name?: string | undefined; readonly aliases: string[] } | undefined;
  readonly unready?: UnreadyFact | undefined;
  readonly addresses: string[];
  readonly allowedAddresses?: string[] | undefined;
  readonly isIpv6Disabled?: true | undefined;
  readonly mac: string;
  readonly sandbox?: SandboxFact | undefined;
  readonly engine?: 'docker' | undefined;
  readonly device?: Device | undefined;
  /** The families in which the container's default route uses this endpoint. */
  readonly defaultRoutes?: AddressFamily[] | undefined;
  readonly hostPorts?: SharedPort[] | undefined;
  /** The results of the health checks of its services, by their names. */
  readonly checks?: Readonly<Record<string, 'passing' | 'failing'>> | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly listings?: Listings | undefined;
  readonly use?: Stamp | undefined;
  readonly keptAs?: KeptAs | undefined;
  readonly created?: { readonly at: number } | undefined;
}

/** A committed service. */
export interface ServiceFact {
  readonly addresses?: string[] | undefined;
  readonly options?: ServiceOptions | undefined;
  /** The service got its addresses under `services: 'auto'`, and keeps them with one backend. */
  readonly keepsAddress?: true | undefined;
}

/** The committed ports of a service. */
export interface PortsFact {
  readonly ports: readonly PublishedPort[];
}

/** The committed rules of a network. */
export interface PolicyFact {
  readonly rules: readonly PolicyRule[];
  /** When they last changed. */
  readonly revision: number;
}

/** A committed DNS record. */
export interface RecordFact {
  readonly targets: string[];
}

export function serviceId(networkId: string, name: string): string {
  return `${networkId}/${name}`;
}

/** The network's id and the name. */
export function splitServiceId(id: string): [string, string] {
  const at = id.indexOf('/');
  return [id.slice(0, at), id.slice(at + 1)];
}

export interface GivenNames {
  name: string;
  aliases: string[];
  service?: string | undefined;
}

export interface SharedHost {
  id: string;
  vtep: string;
  live: boolean;
}

export interface SharedRoute {
  prefix: string;
  gateway: string;
}

export interface SharedNetwork extends HostOptions {
  /** Those whose endpoint is attached. */
  routes?: SharedRoute[] | undefined;
  /** For each prefix that is routed through an endpoint, that endpoint's name. */
  routers?: Record<string, string> | undefined;
  /** With only the hosts that can serve. */
  egressRoutes?: EgressRoutes | undefined;
  /** Only for an egress host without endpoints in the network: the hosts that have some. */
  egressClients?: string[] | undefined;
  /** `services` is `vip` then, but only some services have addresses. */
  hasAutoServices?: true | undefined;
  hasFloatingAddresses?: true | undefined;
  /** While encryption is turned on or off. `encrypted` is absent then. */
  encryptionStage?: EncryptionStage | undefined;
  /** How often encryption was turned off. A host leaves it only when this has grown (P9). */
  timesDecrypted?: number | undefined;
  id: string;
  name: string;
  vni: number;
  mtu: number;
  /** The largest packet that gets to all its hosts in one piece. Absent: at least `mtu`. */
  pathMtu?: number | undefined;
  internal: boolean;
  subnets: SubnetFact[];
  /** The hosts that accept a published port of this network, sorted. Absent: none. */
  entryHosts?: string[] | undefined;
  /** The hosts through which devices enter, sorted. Absent: none. */
  deviceHosts?: DeviceHost[] | undefined;
  /** Its hosts whose traffic is drained, sorted. Absent: none. */
  drainedHosts?: string[] | undefined;
  /** Only with `discovery`: the name under which an engine has declared it. */
  engineName?: string | undefined;
  /** Only with `discovery`: its hosts whose agents are too old to report listings, sorted. Absent: none. */
  hostsWithoutDiscovery?: string[] | undefined;
}

export interface SharedEndpoint {
  id: string;
  networkId: string;
  host: string;
  name: string;
  aliases: string[];
  service?: string | undefined;
  /** In place of `service`, for a one-off container. */
  oneOffOf?: string | undefined;
  /** The hostname that its user has chosen. */
  hostname?: string | undefined;
  addresses: string[];
  mac: string;
  /** Other hosts get only the floating ones. */
  allowedAddresses?: string[] | undefined;
  /** The original names, if one is not a DNS label or the endpoint cannot serve. Not part of the digest. */
  given?: GivenNames | undefined;
  /** Not part of the digest. */
  unready?: UnreadyFact | undefined;
  /** The sorted keys of the rules' selectors by service, name or label that match it. Absent: none. */
  selectors?: string[] | undefined;
  device?: Device | undefined;
  sandbox?: SandboxFact | undefined;
  engine?: 'docker' | undefined;
  defaultRoutes?: AddressFamily[] | undefined;
  hostPorts?: SharedPort[] | undefined;
  listings?: Listings | undefined;
  /** Only with `listings`: the health check of one of its services fails. */
  failsCheck?: true | undefined;
  /** Its container has stopped. The item says only that these addresses belong to this host. */
  isKept?: true | undefined;
  /** Only with `isKept`: its host may give the addresses to any new container. */
  isSpare?: true | undefined;
  use?: Stamp | undefined;
}

/** `draining`: it gets no new connections, and open ones stay. `gone`: its connections are reset. */
export type BackendState = 'serving' | 'draining' | 'gone';

export interface SharedBackend {
  endpointId: string;
  host: string;
  mac: string;
  /** Without prefix lengths. */
  addresses: string[];
  state: BackendState;
  /** As for its endpoint, if the service has published ports. */
  selectors?: string[] | undefined;
}

/** A service that has addresses or published ports. */
export interface SharedService {
  /** `networkId/name`. */
  id: string;
  networkId: string;
  name: string;
  /** Without prefix lengths. Empty in a network without service addresses. */
  addresses: string[];
  options?: ServiceOptions | undefined;
  /** Only those that this host accepts. */
  ports?: SharedPort[] | undefined;
  /** Sorted by `endpointId`. */
  backends: SharedBackend[];
  /** Only with published ports: the hosts of its backends, stopped ones included, sorted. */
  backendHosts?: string[] | undefined;
  /** The backends that could serve, and do not because others are preferred. */
  standby?: string[] | undefined;
  /** The name is an alias with its own check, which says who has a role such as `primary`. */
  isRole?: true | undefined;
  /** `--services auto` has given it its addresses, and no label or command has asked for them. */
  isAutomatic?: true | undefined;
  /** Only with `isAutomatic`: why backends are unready, by id. Their states do not tell it. */
  unready?: Record<string, UnreadyFact> | undefined;
  /** Only with the option `resetsOnFailure`: the backends whose open connections are reset. */
  toReset?: string[] | undefined;
  /** Only with published ports: by first address, the backends that have a stamp or are kept. */
  grants?: Record<string, { host: string; use: Stamp }> | undefined;
  /** Only with ports of a label: its backends are those that this Compose project has in this service. */
  onlyOf?: { project: string; service: string } | undefined;
}

/** With the policy `allow`, a share has only the rules that lead to devices. */
export interface SharedRule extends PolicyRule {
  /** `networkId/name`. */
  id: string;
  networkId: string;
}

export interface SharedRecord {
  /** `networkId/name`. */
  id: string;
  targets: string[];
}

export interface Share {
  hosts: SharedHost[];
  /** Its peers in the tunnel, and the host itself. Absent: none. */
  peers?: TunnelPeer[] | undefined;
  networks: SharedNetwork[];
  endpoints: SharedEndpoint[];
  /** Absent: none. */
  services?: SharedService[] | undefined;
  rules?: SharedRule[] | undefined;
  records?: SharedRecord[] | undefined;
}

export interface ShareDelta {
  put: Share;
  removed: {
    hosts: string[];
    peers?: string[] | undefined;
    networks: string[];
    endpoints: string[];
    services?: string[] | undefined;
    rules?: string[] | undefined;
    records?: string[] | undefined;
  };
}

export function emptyShare(): Share {
  return { hosts: [], networks: [], endpoints: [] };
}

export function emptyDelta(): ShareDelta {
  return { put: emptyShare(), removed: { hosts: [], networks: [], endpoints: [] } };
}

/** The new state of a record. Null: it was deleted. A service and its ports have the id that `serviceId` gives, a policy that of its network. */
export type StateChange<
  Network extends NetworkFact = NetworkFact,
  Host extends HostFact = HostFact,
  Endpoint extends EndpointFact = EndpointFact,
  Service extends ServiceFact = ServiceFact,
  Ports extends PortsFact = PortsFact,
> =
  | { readonly kind: 'network'; readonly id: string; readonly record: Network | null }
  | { readonly kind: 'host'; readonly id: string; readonly record: Host | null }
  | { readonly kind: 'endpoint'; readonly id: string; readonly record: Endpoint | null }
  /**
   * The endpoint of a stopped container, whose addresses its host keeps. `detached`: the host does
   * not keep them, but has yet to confirm that it has unplugged the endpoint.
   */
  | {
      readonly kind: 'kept';
      readonly id: string;
      readonly record: Endpoint | null;
      readonly detached?: Pick<EndpointFact, 'networkId' | 'host'> | undefined;
    }
  | { readonly kind: 'service'; readonly id: string; readonly record: Service | null }
  | { readonly kind: 'ports'; readonly id: string; readonly record: Ports | null }
  | { readonly kind: 'record'; readonly id: string; readonly record: RecordFact | null }
  | { readonly kind: 'policy'; readonly id: string; readonly record: PolicyFact | null };
