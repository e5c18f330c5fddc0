// The messages between the agent and its resolver process, as lines of JSON. The process first sends its `ResolverStatus`. Only that
// line must stay compatible, since an agent sends nothing to a process of another version.

import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { LocalNames, NamedService } from '@skein/names';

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
  }[];
}

export type ResolverChange =
  /** Adds a network without names, or changes one. `path`: of its namespace. */
  | {
      readonly kind: 'network';
      readonly netns: string;
      readonly path: string;
      readonly network: ShareNetwork;
    }
  /** Endpoints replace those with their id. `removed`: ids, or all others. */
  | {
      readonly kind: 'names';
      readonly netns: string;
      readonly put: readonly ShareEndpoint[];
      readonly removed: readonly string[] | 'others';
    }
  /** The same for services that have addresses, by their names. */
  | {
      readonly kind: 'services';
      readonly netns: string;
      readonly put: readonly NamedService[];
      readonly removed: readonly string[] | 'others';
    }
  | { readonly kind: 'sockets'; readonly netns: string; readonly isOpen: boolean }
  /** `isJoining`: the engine is about to create the namespace, if it does not exist yet. */
  | { readonly kind: 'sandbox'; readonly sandbox: Sandbox; readonly isJoining: boolean }
  /** The servers of `podman run --dns` for the container with this namespace. Null: they follow. */
  | { readonly kind: 'servers'; readonly netns: string; readonly servers: readonly string[] | null }
  /** Removes all others. Networks are named by their namespace, sandboxes by their key. */
  | { readonly kind: 'keepNetworks' | 'keepSandboxes'; readonly kept: readonly string[] };

/** The agent sends lists of changes. Each is applied between two queries. An empty list is answered with `applied`. */
export type ResolverMessage =
  | { readonly kind: 'applied' }
  | { readonly kind: 'warning'; readonly facts: object; readonly message: string };
