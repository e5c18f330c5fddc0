// The agent's ports to its host: the kernel, which can be read and changed, the guards, and the DNS resolvers.

import type { Share, ShareEndpoint } from '@skein/contracts';
import type {
  Change,
  Desired,
  KernelFault,
  Observed,
  ObservedNetwork,
  ObservedSandbox,
} from '@skein/vxlan';

export interface Kernel {
  /**
   * Reads everything except the networks in `skipped`. Includes the sandboxes of endpoints without a veth, and those
   * in `alsoSandboxes`.
   */
  observe(
    desired: Desired,
    alsoSandboxes?: Iterable<string>,
    skipped?: ReadonlySet<string>,
  ): Promise<Observed>;
  /** Reads those of these namespaces that exist, with everything that a network consists of. */
  observeNetworks(
    desired: Desired,
    namespaces: ReadonlySet<string>,
  ): Promise<Map<string, ObservedNetwork>>;
  observeSandboxes(paths: Iterable<string>): Promise<Map<string, ObservedSandbox | 'missing'>>;
  /**
   * Executes a plan in order. Returns the changes that failed; all others are made. Calls `onGround` when a network's
   * namespace, bridge and gateway addresses exist, and continues with the rest meanwhile. `isRepair`: the plan
   * repairs drift.
   */
  apply(
    changes: readonly Change[],
    options?: { readonly onGround?: (netns: string) => void; readonly isRepair?: boolean },
  ): Promise<readonly KernelFault[]>;
}

/** The kernel's announcements of changes, which cost far less than reading its state. They do not cover firewall rules. */
export interface ChangeWatch {
  /** Whether these namespaces or their sandboxes may have changed since the last call. */
  hasChanged(namespaces: ReadonlySet<string>): boolean;
  /** Closes the socket in a namespace that will be deleted or created again. */
  release(netns: string): void;
}

export interface GuardRenewal {
  readonly netns: string;
  /** Ports of the bridge whose traffic is allowed. All others are silenced. */
  readonly ports: readonly string[];
  /** Duration, counted from when the kernel receives it. */
  readonly leftMs: number;
  /** Not valid after this time of day, accurate to a second: a delayed renewal must not extend the lease. */
  readonly endWallMs: number;
}

/** The kernel's timers that silence endpoints of fenced networks. */
export interface Guard {
  /** Renews completely or not at all. Returns false if it failed. Never rejects. */
  renew(renewal: GuardRenewal): Promise<boolean>;
}

export interface Names {
  /** Call before forwarding entries are removed: deletes the names that `share` no longer has. */
  withdraw(share: Share): void;
  /** Adds the networks without names, so that their resolvers can be opened while the kernel is programmed. */
  prepare(share: Share): void;
  /** Call after forwarding entries were added: adds all names of `share`. */
  announce(share: Share): void;
  /** The same for single endpoints; an announced one replaces its earlier value. Hosts and networks stay unchanged. */
  withdrawEndpoints(endpoints: readonly ShareEndpoint[]): void;
  announceEndpoints(endpoints: readonly ShareEndpoint[]): void;
  /** Opens the resolver of a network whose namespace exists. Never rejects. */
  open(netns: string): Promise<void>;
  openAll(): Promise<void>;
  /** Closes the sockets in a namespace that will be deleted or created again. */
  release(netns: string): void;
}
