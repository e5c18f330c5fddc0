// The records from which shares are derived, and the items in a share. Only the fields that matter here, so that this
// core needs neither contracts nor store.

import type { HostOptions } from './host-options';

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
  /** The configured MTU. Absent: derived from the underlay. */
  readonly mtu?: number | undefined;
}

/** A committed host. */
export interface HostFact {
  readonly id: string;
  readonly vtep: string;
  readonly underlayMtu: number;
  readonly state: 'up' | 'down';
}

export type UnreadyFact = 'starting' | 'unhealthy' | 'paused' | 'stopping' | 'stopped';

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
  readonly isIpv6Disabled?: true | undefined;
  readonly mac: string;
  readonly sandbox?: SandboxFact | undefined;
  readonly engine?: 'docker' | undefined;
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

export interface SharedNetwork extends HostOptions {
  id: string;
  name: string;
  vni: number;
  mtu: number;
  internal: boolean;
  subnets: SubnetFact[];
}

export interface SharedEndpoint {
  id: string;
  networkId: string;
  host: string;
  name: string;
  aliases: string[];
  service?: string | undefined;
  addresses: string[];
  mac: string;
  /** The original names, if one is not a DNS label or the endpoint cannot serve. Not part of the digest. */
  given?: GivenNames | undefined;
  /** Not part of the digest. */
  unready?: UnreadyFact | undefined;
  sandbox?: SandboxFact | undefined;
  engine?: 'docker' | undefined;
}

export interface Share {
  hosts: SharedHost[];
  networks: SharedNetwork[];
  endpoints: SharedEndpoint[];
}

export interface ShareDelta {
  put: Share;
  removed: { hosts: string[]; networks: string[]; endpoints: string[] };
}

export function emptyShare(): Share {
  return { hosts: [], networks: [], endpoints: [] };
}

export function emptyDelta(): ShareDelta {
  return { put: emptyShare(), removed: { hosts: [], networks: [], endpoints: [] } };
}
