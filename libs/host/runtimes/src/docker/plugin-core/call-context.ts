// The context in which an engine's call is handled: the known networks, the plugin's state, the time.

import type { FindNetwork } from './networks';
import type { PluginState } from './plugin-state';

export interface Circumstances {
  readonly find: FindNetwork;
  /** Id for a new endpoint. */
  readonly newId: string;
  /** Whether the endpoint of this id is being attached now. */
  readonly isAttaching: (id: string) => boolean;
  readonly nowMs: number;
  /** Whether the list of networks was just fetched. A network that is unknown then does not exist. */
  readonly isFresh: boolean;
}

export interface CallContext extends Circumstances {
  readonly pluginState: PluginState;
  /** Time of the last request for a pool without a subnet, by network and address family. */
  readonly poolsAskedAt: Map<string, number>;
  /** The subnets that users have given to late-bound objects which are being created. */
  readonly lateSubnets: Set<string>;
  /** The neutral subnets that were offered since the engine last created an object. */
  readonly offeredSubnets: Set<string>;
}
