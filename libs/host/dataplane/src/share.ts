// What the features are derived from: a host's share, one item at a time, so that a change of the
// share costs only its own items.

import type { Family, KernelObject, LanDevice } from '@skein/kernel';
import type {
  Device,
  DeviceHost,
  EgressRoutes,
  EncryptionStage,
  HostOptions,
  SharedBackend,
  SharedPort,
  SharedRule,
} from '@skein/share';

/** Any share with these fields. It contains only committed, validated state. */
export interface OverlayShare {
  readonly hosts: readonly OverlayHost[];
  readonly networks: readonly OverlayNetwork[];
  readonly endpoints: readonly OverlayEndpoint[];
  readonly services?: readonly OverlayService[] | undefined;
  readonly rules?: readonly SharedRule[] | undefined;
  /** Hosts that belong to a network whether or not a container of theirs runs, so that they can tell when one does. */
  readonly members?: readonly Member[] | undefined;
}

export interface Member {
  readonly networkId: string;
  readonly host: string;
}

export interface OverlayHost {
  readonly id: string;
  readonly vtep: string;
}

/** Another host, as this one reaches it. */
export interface RemoteHost extends OverlayHost {
  /** Absent: it is no peer of the tunnel. */
  readonly tunnel?: TunnelPath | undefined;
}

export interface TunnelPath {
  /** The tunnel address that frames are sent to. */
  readonly address: string;
  /** The tunnel addresses of all its keys. */
  readonly sources: readonly string[];
  readonly isIndirect?: true | undefined;
}

export interface OverlayNetwork extends Readonly<HostOptions> {
  readonly id: string;
  readonly name?: string | undefined;
  readonly vni: number;
  readonly mtu: number;
  /** The largest packet that gets to all its hosts in one piece. Absent: at least `mtu`. */
  readonly pathMtu?: number | undefined;
  readonly routes?: readonly { readonly prefix: string; readonly gateway: string }[] | undefined;
  readonly egressRoutes?: EgressRoutes | undefined;
  /** Only on an egress host without endpoints in the network: the hosts that have some. */
  readonly egressClients?: readonly string[] | undefined;
  readonly drainedHosts?: readonly string[] | undefined;
  readonly hasFloatingAddresses?: true | undefined;
  readonly internal?: boolean;
  readonly encryptionStage?: EncryptionStage | undefined;
  readonly subnets: readonly { readonly cidr: string; readonly gateway: string }[];
  /** Ids of the hosts that publish a port of this network, which may include this one. */
  readonly entryHosts?: readonly string[] | undefined;
  /** The hosts through which devices enter, which may include this one. */
  readonly deviceHosts?: readonly DeviceHost[] | undefined;
}

export interface OverlayEndpoint {
  readonly id: string;
  readonly networkId: string;
  readonly host: string;
  /** With prefix length. */
  readonly addresses: readonly string[];
  /** Floating addresses, and prefixes with their length. */
  readonly allowedAddresses?: readonly string[] | undefined;
  readonly mac: string;
  readonly sandbox?:
    | { readonly netns: string; readonly interface?: string | undefined }
    | undefined;
  readonly engine?: 'docker' | undefined;
  /** Its Compose project. */
  readonly project?: string | undefined;
  readonly device?: Device | undefined;
  /** The families in which the default route of its sandbox uses this endpoint. Known only on its own host. */
  readonly defaultRoutes?: readonly Family[] | undefined;
  /** Ports of its own host that lead to it. */
  readonly hostPorts?: readonly SharedPort[] | undefined;
  /** The keys of the rules' selectors that match it. */
  readonly selectors?: readonly string[] | undefined;
}

export interface OverlayService {
  readonly id: string;
  readonly networkId: string;
  readonly name: string;
  /** Without prefix length, at most one for each family. */
  readonly addresses: readonly string[];
  /** Those of its earlier containers, which lead to it too. */
  readonly formerAddresses?: readonly string[] | undefined;
  readonly options?:
    | { readonly affinity?: 'client' | undefined; readonly prefersLocal?: boolean | undefined }
    | undefined;
  /** Only those that this host accepts. */
  readonly ports?: readonly SharedPort[] | undefined;
  /** Sorted by the ids of their endpoints. */
  readonly backends: readonly SharedBackend[];
  /** The ids of the draining backends whose open connections are reset. */
  readonly toReset?: readonly string[] | undefined;
  /** Only with published ports: the hosts of its backends, stopped ones included. */
  readonly backendHosts?: readonly string[] | undefined;
}

/** What the host's kernel lacks, as far as features can do without it. */
export interface KernelLimits {
  /** Rules can't write to a packet's headers, as in a user namespace. NAT still works. */
  readonly lacksHeaderWrites?: true | undefined;
  /** Rules can't look up routes: the module `nft_fib_inet` is missing. */
  readonly lacksFib?: true | undefined;
  /** Only without `fib`: the name of the link with the VTEP, if that is a veth. */
  readonly underlayVeth?: string | undefined;
}

/** Settings of one host. */
export interface OverlaySettings extends KernelLimits {
  /** The host's id. */
  readonly self: string;
  /** The address by which the other hosts know it. */
  readonly vtep: string;
  /** Its address in the underlay, if `vtep` is a stand-in. */
  readonly localAddress?: string | undefined;
  /** `address:port` of its gateway, for each address at which that also answers on port 443. */
  readonly httpsTargets?: readonly string[] | undefined;
  readonly vxlanPort: number;
  /** Prefix for the names of the networks' namespaces, followed by the VNI. */
  readonly netnsPrefix: string;
  /** Whether each network has a probe. Needs IPv6 in the kernel. Default: false. */
  readonly hasProbes?: boolean;
  /** Addresses with prefix length that the bridges of all networks on all hosts have in addition to their gateways. Default: none. */
  readonly anycast?: readonly string[];
  /** The largest packet on the devices between endpoints and the underlay (BIG TCP). Default: left as it is. */
  readonly gsoMaxBytes?: number | undefined;
  /** The programs of the fast path are loaded. Default: false. */
  readonly hasFastPath?: boolean | undefined;
  /** The host shuts down, so its published ports take no new connections from other machines. */
  readonly arePortsClosed?: true | undefined;
  /** The host's bridges that belong to no container runtime. Default: none. */
  readonly openBridges?: readonly string[] | undefined;
  /** The devices from which the host would not forward without Skein. Only for parts of the type `network`. Default: none. */
  readonly lanDevices?: Readonly<Partial<Record<Family, readonly LanDevice[]>>>;
}

export interface InNetwork {
  readonly network: OverlayNetwork;
  readonly netns: string;
}

export interface ToHost extends InNetwork {
  readonly host: RemoteHost;
}

export interface HostedNetwork extends NetworkItem {
  /** Ids of this host's endpoints that have a port. */
  readonly local: ReadonlySet<string>;
}

export interface NetworkItem extends InNetwork {
  /** It has a device in the tunnel: it is encrypted, or a member has no direct path. */
  readonly hasTunnel?: boolean;
  /**
   * One of its services has an address. Only `bridgeNetfilter` is asked again when this changes.
   */
  readonly hasServiceAddresses?: boolean;
}

/** VTEPs are in canonical text. */
export type ShareItem =
  /** This host, while it has networks. */
  | { readonly type: 'host'; readonly vnis: readonly number[] }
  | (NetworkItem & { readonly type: 'network' })
  /** Another host that has endpoints in the network, or publishes one of its ports. */
  | (ToHost & { readonly type: 'member' })
  /** An endpoint of this host that has a sandbox, or an engine that connects it to one. */
  | (InNetwork & { readonly type: 'local'; readonly endpoint: OverlayEndpoint })
  | (ToHost & { readonly type: 'remote'; readonly endpoint: OverlayEndpoint })
  | (InNetwork & { readonly type: 'service'; readonly service: OverlayService });

/** An item before and after a change. Absent where it did not exist. */
export interface ItemChange<Item> {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
}

/** Pure. Several items may return the same object; it then exists while one of them does. */
export type Feature = (item: ShareItem, settings: OverlaySettings) => KernelObject[];

/** Whether an endpoint of this host needs anything in the kernel. */
export function hasPort({ sandbox, engine }: OverlayEndpoint): boolean {
  return sandbox !== undefined || engine !== undefined;
}
