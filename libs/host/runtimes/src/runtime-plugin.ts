// The interface between the agent and the plugin for a container runtime. A plugin translates the runtime's calls, and uses
// `HostEndpoints` to attach and detach.

import type { ClusterSide, ShareChanges } from '@skein/agent';
import type { Deadline } from '@skein/messaging';
import type { Report } from '@skein/problems';
import type { NameFeed } from '@skein/resolver';
import type { Needs } from './needs';

/** A container with a restart policy that got no network. */
export interface DownContainer {
  readonly name: string;
  /** `waiting`: it starts when the drain ends. `left`: the agent does not start it. */
  readonly state: 'waiting' | 'failed' | 'left';
  readonly reason?: string;
}

export interface RuntimePlugin {
  /** Called once, when the registry has registered or refused this boot of the host, or the host runs from its saved state. */
  connect(side: ClusterSide): Promise<void> | void;
  stop(): Promise<void> | void;
  /** Called when the share has changed, before the change is programmed. Without `changes`, anything may have changed. */
  shareChanged?(changes?: ShareChanges | null): void;
  /** Called when the registry answers again after an outage. */
  resume?(): void;
  /** Docker is about to stop. Resolves when no host sends new connections to the containers that will end. */
  withdraw?(): Promise<void>;
  readonly down?: readonly DownContainer[] | undefined;
  /** What the runtime's containers ask for, and do not get. */
  readonly problems?: readonly Report[] | undefined;
  /** Called after a restore of the store, which may lack what the plugin has sent. */
  sendAgain?(): void;
  /** For a plugin that lists the networks that this host may attach to. The mark identifies its list, and is sent with heartbeats. */
  readonly enrolmentMark?: string | undefined;
  /** Called when that list is outdated. */
  followEnrolment?(): void;
  /** Resolves when containers of this runtime can use the network, or at once if the runtime is not running. Rejects with the reason if the limit ends first. */
  awaitNetwork?(networkId: string, limit: Pick<Deadline, 'remainingMs'>): Promise<void>;
}

/** What plugins get from the agent. A plugin whose socket or folder is not given stays off. */
export interface RuntimeHost extends Needs<'hostId' | 'bootId' | 'endpoints' | 'time' | 'logger'> {
  readonly names: NameFeed;
  readonly netnsDir: string;
  readonly netnsPrefix: string;
  readonly resolvConf: string;
  readonly stateDir: string;
  readonly dockerSocket?: string;
  readonly pluginSocket?: string;
  readonly cniDir?: string;
  readonly podmanSocket?: string;
  /** Gets Docker's data root whenever the engine has been asked for it. */
  readonly onDataRoot?: (folder: string | undefined) => void;
}
