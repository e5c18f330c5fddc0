// The interface between the agent and the plugin for a container runtime. A plugin translates the runtime's calls, and uses
// `HostEndpoints` to attach and detach.

import type { ShareChanges } from '@skein/agent';
import type { AgentFault, Share, ShareEndpoint } from '@skein/contracts';
import type { Deadline, Messenger } from '@skein/messaging';

export interface RuntimePlugin {
  /** Called once, when the registry has registered or refused this boot of the host. */
  connect(side: ClusterSide): Promise<void> | void;
  stop(): Promise<void> | void;
  /** Called when the share has changed, before the change is programmed. Without `changes`, anything may have changed. */
  shareChanged?(changes?: ShareChanges | null): void;
  /** Called when the registry answers again after an outage. */
  resume?(): void;
  /** Called after a restore of the store, which may lack what the plugin has sent. */
  sendAgain?(): void;
  /** For a plugin that lists the networks that this host may attach to. The mark identifies its list, and is sent with heartbeats. */
  readonly enrolmentMark?: string | undefined;
  /** Called when that list is outdated. */
  followEnrolment?(): void;
  /** Resolves when containers of this runtime can use the network, or at once if the runtime is not running. Rejects with the reason if the limit ends first. */
  awaitNetwork?(networkId: string, limit: Pick<Deadline, 'remainingMs'>): Promise<void>;
}

/** The agent's settings that plugins use. A plugin whose socket or folder is not given stays off. */
export interface RuntimeSettings {
  readonly hostId: string;
  readonly netnsDir: string;
  readonly netnsPrefix: string;
  readonly resolvConf: string;
  readonly stateDir: string;
  readonly dockerSocket?: string;
  readonly pluginSocket?: string;
  readonly cniDir?: string;
  readonly podmanSocket?: string;
}

/** What plugins need from the agent once the cluster is reached. */
export interface ClusterSide {
  readonly messenger: Messenger;
  /** This host's current share. */
  readonly share: () => Share;
  /** Whether the registry has sent this host its share. */
  readonly isShareKnown: () => boolean;
  /** An endpoint of this host's share. It is committed, but perhaps not programmed yet. */
  readonly committed: (endpointId: string) => ShareEndpoint | undefined;
  /** What this host could not program. */
  readonly faults: () => readonly AgentFault[];
  /** Called before this host asks to detach the endpoint. */
  readonly onDetach?: (endpointId: string) => void;
}
