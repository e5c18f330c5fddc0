// What the features are derived from: a host's share, one part at a time, so that a change of the share costs only its own parts.

import type { KernelObject } from '@skein/kernel';
import type { HostOptions } from '@skein/share';

/** Any share with these fields. It contains only committed, validated state. */
export interface OverlayShare {
  readonly hosts: readonly OverlayHost[];
  readonly networks: readonly OverlayNetwork[];
  readonly endpoints: readonly OverlayEndpoint[];
}

export interface OverlayHost {
  readonly id: string;
  readonly vtep: string;
}

export interface OverlayNetwork extends Readonly<HostOptions> {
  readonly id: string;
  readonly vni: number;
  readonly mtu: number;
  readonly subnets: readonly { readonly cidr: string; readonly gateway: string }[];
}

export interface OverlayEndpoint {
  readonly id: string;
  readonly networkId: string;
  readonly host: string;
  /** With prefix length. */
  readonly addresses: readonly string[];
  readonly mac: string;
  readonly sandbox?:
    { readonly netns: string; readonly interface?: string | undefined } | undefined;
  readonly engine?: 'docker' | undefined;
}

/** Settings of one host. */
export interface OverlaySettings {
  /** The host's id. */
  readonly self: string;
  readonly vtep: string;
  readonly vxlanPort: number;
  /** Prefix for the names of the networks' namespaces, followed by the VNI. */
  readonly netnsPrefix: string;
  /** Whether each network has a probe. Needs IPv6 in the kernel. Default: false. */
  readonly hasProbes?: boolean;
  /** Addresses with prefix length that the bridges of all networks on all hosts have in addition to their gateways. Default: none. */
  readonly anycast?: readonly string[];
  /** The largest packet on the devices between endpoints and the underlay (BIG TCP). Default: left as it is. */
  readonly gsoMaxBytes?: number | undefined;
}

export interface InNetwork {
  readonly network: OverlayNetwork;
  readonly netns: string;
}

export interface HostedNetwork extends InNetwork {
  /** Ids of this host's endpoints that have a port. */
  readonly local: ReadonlySet<string>;
}

/** VTEPs are in canonical text. */
export type SharePart =
  /** This host, while it has networks. */
  | { readonly type: 'host'; readonly vnis: readonly number[] }
  | (InNetwork & { readonly type: 'network' })
  /** Another host with endpoints in the network. */
  | (InNetwork & { readonly type: 'member'; readonly host: OverlayHost })
  /** An endpoint of this host that has a sandbox, or an engine that connects it to one. */
  | (InNetwork & { readonly type: 'local'; readonly endpoint: OverlayEndpoint })
  | (InNetwork & {
      readonly type: 'remote';
      readonly endpoint: OverlayEndpoint;
      readonly vtep: string;
    });

/** Pure. Several parts may return the same object; it then exists while one of them does. */
export type Feature = (part: SharePart, settings: OverlaySettings) => KernelObject[];

/** Whether an endpoint of this host needs anything in the kernel. */
export function hasPort({ sandbox, engine }: OverlayEndpoint): boolean {
  return sandbox !== undefined || engine !== undefined;
}
