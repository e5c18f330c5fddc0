// What the reconciler needs from the host, besides the kernel itself.

import type { Share, ShareEndpoint } from '@skein/contracts';
import type { BridgeGuard, DesiredState, KernelLimits } from '@skein/dataplane';
import type { Change, KernelObject } from '@skein/kernel';
import type { LookupRule } from '@skein/share';
import type { RecordChange, ServiceChange } from '../share/share-intake';

/** The objects that were found, by namespace. */
export type Look = ReadonlyMap<string, readonly KernelObject[]>;

/** These may change while the agent runs. Devices follow them with the next share or check. */
export interface UnderlayFacts {
  readonly tunnelMtu: number;
  readonly gsoMaxBytes?: number | undefined;
  readonly hasFastPath?: boolean;
  readonly kernelLimits?: KernelLimits;
}

export interface OpenBridges {
  /** It is the same list as long as it does not change. */
  readonly names: readonly string[];
}

/** The kernel's announcements of changes, which cost far less than reading its state. */
export interface ChangeWatch {
  /** Those of these namespaces that may have changed since the last call, they or their sandboxes. */
  changed(namespaces: ReadonlySet<string>): string[];
  /** Closes the socket in a namespace that will be deleted or created again. */
  release(netns: string): void;
}

/** Decides which ports of Docker's own bridge may only reply. */
export interface BridgeGuardSource {
  /** Gets what the kernel has, before the first change. */
  adopt(found: BridgeGuard): void;
  /** It is another object after each change. */
  readonly guard: BridgeGuard;
}

/** Chooses among the egress hosts of each route. */
export interface EgressSource {
  readonly view: Parameters<DesiredState['setEgressView']>[0];
  /** Gets the changes that the kernel was just given, to move open connections to a new route. */
  applied(changes: readonly Change[], desired: DesiredState): void;
}

/** The patterns of the domain rules, by the namespace of each network with a policy. */
export type Domains = ReadonlyMap<string, readonly string[]>;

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
  /** Call after the kernel has the changes. */
  changeServices(changes: readonly ServiceChange[]): void;
  changeRecords?(changes: readonly RecordChange[]): void;
  /** Call before the kernel gets new rules. Resolves when it has the known addresses for them. */
  addDomains?(domains: Domains): Promise<void>;
  /** Call after the kernel has lost the former rules. The other networks have no patterns. */
  keepDomains?(domains: Domains): void;
  /** Call together with the names. Takes the rules of each network with `deny`, by its namespace. */
  limitLookups?(rules: ReadonlyMap<string, readonly LookupRule[]>): Promise<void>;
  /** Opens the resolver of a network whose namespace exists. Never rejects. */
  open(netns: string): Promise<void>;
  openAll(): Promise<void>;
  /** Closes the sockets in a namespace that will be deleted or created again. */
  release(netns: string): void;
}
