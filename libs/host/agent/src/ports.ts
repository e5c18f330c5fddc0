// What the agent needs from its host. The service has the real things, and the simulation its own.

import type { Time } from '@skein/basics';
import type { AgentFault, Run } from '@skein/contracts';
import type { OverlaySettings } from '@skein/dataplane';
import type { Kernel } from '@skein/kernel';
import type { Logger, Messenger } from '@skein/messaging';
import type {
  BridgeGuardSource,
  ChangeWatch,
  Names,
  OpenBridges,
  UnderlayFacts,
} from './kernel/kernel-ports';
import type { ReconcilerOptions } from './kernel/reconciler';
import type { AgentEvent, Mailbox } from './mailbox';
import type { Heartbeat, Registration } from './managers/heartbeat-loop';
import type { HostStatus } from './managers/host-status';
import type { PeerLink, Sealing } from './peers/statement-exchange';
import type { StateFile } from './saved/saved-state';
import type { LedgerStorage } from './share/endpoint-ledger';
import type { ServiceStorage } from './share/service-ledger';
import type { ShareChanges } from './share/share-intake';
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
  readonly openBridges?: OpenBridges;
  readonly egress?: ReconcilerOptions['egress'];
  readonly peers: PeerLink;
  readonly sealing: Sealing;
  readonly registration: () => Omit<Registration, 'id' | 'bootId' | 'vtep'>;
  readonly heartbeat: () => Omit<Heartbeat, keyof HostStatus['heartbeat']>;
  readonly listeners: readonly Listener[];
  /** Returns a number in [0, 1). Default: `Math.random`. */
  readonly random?: () => number;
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
