// What the agent needs from its host. The service has the real things, and the simulation its own.

import type { Time } from '@skein/basics';
import type { AgentFault, Run, Share, ShareEndpoint } from '@skein/contracts';
import type { BridgeGuard, KernelLimits, OverlaySettings } from '@skein/dataplane';
import type { Kernel } from '@skein/kernel';
import type { Logger, Messenger } from '@skein/messaging';
import type { AgentEvent, Mailbox } from './mailbox';
import type { Heartbeat, Registration } from './managers/heartbeat-loop';
import type { HostStatus } from './managers/host-status';
import type { PeerLink, Sealing } from './peers/statement-exchange';
import type { StateFile } from './saved/saved-state';
import type { LedgerStorage } from './share/endpoint-ledger';
import type { ServiceStorage } from './share/service-ledger';
import type { ServiceChange, ShareChanges } from './share/share-intake';
import type { TunnelStorage } from './tunnel/tunnel';

export interface StatePorts {
  readonly bootId: string;
  readonly settings: OverlaySettings;
  readonly tunnelPort: number;
  readonly mailbox: Mailbox;
  /** Rejects with `unavailable` while NATS is not connected. */
  readonly messenger: Pick<Messenger, 'request' | 'connected'>;
  readonly kernel: Kernel;
  readonly underlay: UnderlayFacts;
  /** If a file is absent, its content is lost when the agent ends. */
  readonly files: {
    readonly tunnel: TunnelStorage;
    readonly state?: StateFile | undefined;
    readonly endpoints?: LedgerStorage | undefined;
    readonly services?: ServiceStorage | undefined;
    readonly runs?: LedgerStorage<Run> | undefined;
  };
  readonly hasSandbox: (netns: string) => boolean;
  readonly time: Time;
  readonly logger: Logger;
}

/** The parts outside this library, which may read the host's state. */
export interface AgentPorts {
  readonly reconcileMs: number;
  /** After a boot, the host starts nothing until a manager answers. */
  readonly waitsForManager: boolean;
  readonly watch: ChangeWatch;
  readonly names: Names;
  readonly dockerBridge?: BridgeGuardSource;
  /** `names` is the same list as long as it does not change. */
  readonly openBridges?: { readonly names: readonly string[] };
  readonly peers: PeerLink;
  readonly sealing: Sealing;
  readonly registration: () => Omit<Registration, 'id' | 'bootId' | 'vtep'>;
  readonly heartbeat: () => Omit<Heartbeat, keyof HostStatus['heartbeat']>;
  readonly listeners: readonly Listener[];
  /** Returns a number in [0, 1). Default: `Math.random`. */
  readonly random?: () => number;
}

/** These may change while the agent runs. Devices follow them with the next share or check. */
export interface UnderlayFacts {
  readonly tunnelMtu: number;
  readonly gsoMaxBytes?: number | undefined;
  readonly kernelLimits?: KernelLimits;
}

/** `changes` is null if not only endpoints, services and rules have changed. */
export interface Listener {
  /** Gets each event before the agent handles it. */
  event?(event: AgentEvent): void;
  /** The host has a share, or the registry has answered, and has perhaps named other hosts. */
  connect?(gossip?: readonly string[]): void;
  taken?(changes: ShareChanges | null): void;
  share?(changes: ShareChanges | null): void;
  /** Is awaited before a change of this host's own endpoints is confirmed. */
  programmed?(): Promise<unknown> | undefined;
  /** The registry answers again after an outage. */
  resume?(): void;
  /** The store was restored, and may lack what this host has sent. */
  restored?(): void;
  faults?(): readonly AgentFault[];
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
  /** Call before the kernel gets new rules. Resolves when it has the known addresses for them. */
  addDomains?(domains: Domains): Promise<void>;
  /** Call after the kernel has lost the former rules. The other networks have no patterns. */
  keepDomains?(domains: Domains): void;
  /** Opens the resolver of a network whose namespace exists. Never rejects. */
  open(netns: string): Promise<void>;
  openAll(): Promise<void>;
  /** Closes the sockets in a namespace that will be deleted or created again. */
  release(netns: string): void;
}
