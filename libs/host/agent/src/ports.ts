// What the agent needs from its host. The service has the real things, and the simulation its own.

import type { Time } from '@skein/basics';
import type { Run } from '@skein/contracts';
import type { OverlaySettings } from '@skein/dataplane';
import type { Kernel } from '@skein/kernel';
import type { Logger, Messenger } from '@skein/messaging';
import type {
  BridgeGuardSource,
  ChangeWatch,
  EgressSource,
  Names,
  OpenBridges,
  UnderlayFacts,
} from './kernel/kernel-ports';
import type { Mailbox } from './mailbox';
import type { Part } from './part';
import type { PeerLink, Sealing } from './peers/statement-exchange';
import type { StateFile } from './saved/saved-state';
import type { LedgerStorage } from './share/endpoint-ledger';
import type { ServiceStorage } from './share/service-ledger';
import type { TcpRelay, TunnelStorage } from './tunnel/tunnel';

export interface StatePorts {
  readonly bootId: string;
  readonly settings: OverlaySettings;
  readonly tunnelPort: number;
  readonly tcpRelay?: TcpRelay | undefined;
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

/** These are built after the host's state, and may read it. */
export interface AgentPorts {
  readonly reconcileMs: number;
  /** After a boot, the host starts nothing until a manager answers. */
  readonly waitsForManager: boolean;
  readonly watch: ChangeWatch;
  readonly names: Names;
  readonly dockerBridge?: BridgeGuardSource;
  readonly openBridges?: OpenBridges;
  readonly egress?: EgressSource;
  readonly peers: PeerLink;
  readonly sealing: Sealing;
  /** Parts may be added to this list until the first of them starts. */
  readonly parts: readonly Part[];
  /** Returns a number in [0, 1). Default: `Math.random`. */
  readonly random?: () => number;
}
