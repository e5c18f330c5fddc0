// The messages between the agent and its resolver process, as lines of JSON. The process first sends its `ResolverStatus`. Only that
// line must stay compatible, since an agent sends nothing to a process of another version.

import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { Failure } from '@skein/messaging';
import type { OwnedNames, LocalNames, NamedService, NamesOfAddress } from '@skein/names';
import type { LookupRule } from '@skein/share';
import type { FailedLookup } from './failed-lookups';

/** The argument of the program. */
export interface ResolverSettings {
  readonly version: string;
  readonly socket: string;
  readonly resolvConf: string;
  readonly hostResolver: boolean;
  readonly dockerSocket: string | undefined;
}

/** The network namespace of a Docker container that is connected to Skein's networks. */
export interface Sandbox {
  /** Where the engine mounts the namespace. */
  readonly key: string;
  readonly endpoints: readonly {
    readonly id: string;
    readonly engineId: string;
    readonly networkId: string;
    /** Absent until the container has been inspected. */
    readonly localNames?: LocalNames | undefined;
    /** Docker's object for the network was created with `--internal`. */
    readonly isInternal?: true | undefined;
  }[];
  /** Absent until the container has been inspected. */
  readonly settings?: {
    /** The servers of its option `--dns`. */
    readonly dns: readonly string[];
    /** It is also on networks of other drivers, whose names only Docker knows. */
    readonly hasOtherNetworks: boolean;
    /** The subnets of those networks. */
    readonly otherSubnets?: readonly string[];
    /** The names that its own project has there, each with its network. */
    readonly ownNames?: Readonly<Record<string, string>>;
  };
}

export interface PodmanSettings {
  /** Those of its option `--dns`. Null: the settings follow. */
  readonly servers: readonly string[] | null;
  /** The names that its own project has on its bridges. */
  readonly projectNames?: readonly string[] | undefined;
}

/** A network of root's Podman that has a name server of its own. */
export interface PodmanBridge {
  readonly name: string;
  readonly subnets: readonly string[];
  readonly servers: readonly string[];
  readonly isInternal: boolean;
}

/** Items replace those with their id or name. `removed`: ids or names, or all others. */
export interface ListChange<Item> {
  readonly put: readonly Item[];
  readonly removed: readonly string[] | 'others';
}

export type NamedRecord = readonly [name: string, targets: readonly string[]];

type NetworkChange =
  /** Adds a network without names, or changes one. `path`: of its namespace. */
  | { readonly kind: 'network'; readonly path: string; readonly network: ShareNetwork }
  | ({ readonly kind: 'names' } & ListChange<ShareEndpoint>)
  /** Only those that have addresses. */
  | ({ readonly kind: 'services' } & ListChange<NamedService>)
  | ({ readonly kind: 'records' } & ListChange<NamedRecord>)
  /** All containers of the network that do not run, or whose hosts are down. */
  | { readonly kind: 'stopped'; readonly names: readonly OwnedNames[] }
  /** The patterns of the network's domain rules. */
  | { readonly kind: 'domains'; readonly patterns: readonly string[] }
  /** Which outside names its containers may look up. Absent: all. */
  | { readonly kind: 'lookups'; readonly rules?: readonly LookupRule[] | undefined }
  | { readonly kind: 'sockets'; readonly isOpen: boolean };

export type ResolverChange =
  | (NetworkChange & { readonly netns: string })
  /** `isJoining`: the engine is about to create the namespace, if it does not exist yet. */
  | { readonly kind: 'sandbox'; readonly sandbox: Sandbox; readonly isJoining: boolean }
  /** For the Podman container with this namespace. */
  | ({ readonly kind: 'servers'; readonly netns: string } & PodmanSettings)
  | { readonly kind: 'bridges'; readonly bridges: readonly PodmanBridge[] }
  /** Removes all others. Networks are named by their namespace, sandboxes by their key. */
  | { readonly kind: 'keepNetworks' | 'keepSandboxes'; readonly kept: readonly string[] };

export interface FoundAddress {
  readonly address: string;
  /** The host has got this address itself, so a rule for the name can open it. */
  readonly isFetched: boolean;
}

export interface ResolverTroubles {
  readonly lookups: readonly FailedLookup[];
  /** Why names do not resolve in a network, or on the host. */
  readonly faults: readonly string[];
  /** By the id of an endpoint: why its Docker container has no resolver. */
  readonly unserved: Readonly<Record<string, string>>;
}

export interface RefusedLookup {
  /** The address of the container. */
  readonly source: string;
  readonly name: string;
  readonly count: number;
}

/** What the agent can ask about the endpoints of a network. */
export interface ResolverQuestions {
  troubles(): ResolverTroubles;
  /** Returns for each connection the names that its client has looked up to get the address. */
  namesOf(
    netns: string,
    pairs: readonly (readonly [client: string, server: string])[],
  ): NamesOfAddress[];
  /** Returns the lookups that the network's rules have refused since the last call. */
  takeRefused(netns: string): RefusedLookup[];
  /** Looks a name up as the endpoint would. Null: no server answers. */
  addressesOf(netns: string, endpointId: string, name: string): Promise<FoundAddress[] | null>;
  /** Returns the patterns under which an address is open, or would be after a lookup of `name`. */
  patternsAt(
    netns: string,
    endpointId: string,
    target: { address: string; name?: string | undefined },
  ): string[];
}

export interface ResolverQuestion {
  readonly id: number;
  readonly method: keyof ResolverQuestions;
  readonly values: readonly unknown[];
}

/** The agent sends lists of changes. Each is applied between two queries. An empty list is answered with `applied`. */
export type ResolverMessage =
  | { readonly kind: 'applied' }
  | { readonly kind: 'answer'; readonly id: number; readonly value: unknown }
  /** The endpoints that have suffered from the limit of learned addresses lately. */
  | { readonly kind: 'limited'; readonly endpointIds: readonly string[] }
  | { readonly kind: 'failure'; readonly task: string; readonly facts: Failure };
