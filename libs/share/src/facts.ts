// The records from which shares are derived, and their changes. Only the fields that matter here,
// so that this core needs neither contracts nor store.

import type * as z from 'zod';
import type { Device } from './devices/device';
import type { Listings } from './discovery/listing';
import type { sandboxSchema, subnetRecordSchema, unreadySchema } from './fields';
import type { HostOptions } from './host-options';
import type { PolicyRule } from './policy/policy';
import type { Placement } from './services/placement-schema';
import type { PublishedPort, SharedPort } from './services/published-port';
import type { ServiceOptions } from './services/service-options';
import type { Stamp } from './stamp';
import type { StoredStage, TunnelFact } from './tunnel/tunnel';
import type { EgressRoutes } from './uplink/egress-routes';
import type { MeasuredPaths } from './tunnel/relays';

export type AddressFamily = 'ipv4' | 'ipv6';

export type SubnetFact = z.output<typeof subnetRecordSchema>;
export type SandboxFact = z.output<typeof sandboxSchema>;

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

/**
 * Of a host whose own address is public. `encrypted`: it reaches all others through the tunnel.
 * `testing`: it has talked in clear so far, and waits until all others answer in the tunnel.
 */
export type PublicPaths = 'testing' | 'encrypted';

/** A committed host. */
export interface HostFact {
  readonly id: string;
  readonly name?: string | undefined;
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
  readonly publicPaths?: PublicPaths | undefined;
  /** Behind NAT: the hosts with the same value and the same public address talk in clear. */
  readonly site?: string | undefined;
  /** The address by which the other hosts know it, if another host has its own. */
  readonly standIn?: string | undefined;
  readonly isTunnelOnly?: true | undefined;
  readonly paths?: MeasuredPaths | undefined;
  readonly isRelay?: true | undefined;
  readonly isTrafficDrained?: true | undefined;
}

export type UnreadyFact = z.output<typeof unreadySchema>;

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
  readonly container?: { readonly runtime: string } | undefined;
  readonly placement?: Placement | undefined;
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
  readonly formerAddresses?: string[] | undefined;
  readonly options?: ServiceOptions | undefined;
  /** Nobody has declared it. */
  readonly isImplied?: true | undefined;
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

/** The types of the records. A holder of the state may know more of their fields. */
export interface Facts {
  network: NetworkFact;
  host: HostFact;
  endpoint: EndpointFact;
  service: ServiceFact;
  ports: PortsFact;
}

/** The new state of a record. Null: it was deleted. A service and its ports have the id that `serviceId` gives, a policy that of its network. */
export type StateChange<Of extends Facts = Facts> =
  | { readonly kind: 'network'; readonly id: string; readonly record: Of['network'] | null }
  | { readonly kind: 'host'; readonly id: string; readonly record: Of['host'] | null }
  | { readonly kind: 'endpoint'; readonly id: string; readonly record: Of['endpoint'] | null }
  /**
   * The endpoint of a stopped container, whose addresses its host keeps. `detached`: the host does
   * not keep them, but has yet to confirm that it has unplugged the endpoint.
   */
  | {
      readonly kind: 'kept';
      readonly id: string;
      readonly record: Of['endpoint'] | null;
      readonly detached?: Pick<EndpointFact, 'networkId' | 'host'> | undefined;
    }
  | { readonly kind: 'service'; readonly id: string; readonly record: Of['service'] | null }
  | { readonly kind: 'ports'; readonly id: string; readonly record: Of['ports'] | null }
  | { readonly kind: 'record'; readonly id: string; readonly record: RecordFact | null }
  | { readonly kind: 'policy'; readonly id: string; readonly record: PolicyFact | null };
