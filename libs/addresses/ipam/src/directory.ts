// The cluster-wide data on which changes of networks are based, read at one revision.

import type { SubnetTable } from '@skein/contracts';
import { type Cidr } from '@skein/ip';
import { type Versioned } from './records';

/** A route that a host's agent reported. */
export interface HostRoute {
  readonly cidr: Cidr;
  /** Name of the host. */
  readonly host: string;
}

export interface NetworkDirectory {
  /** The modRevision is 0 if no network was ever created. */
  readonly table: Versioned<SubnetTable>;
  readonly vnis: ReadonlySet<number>;
  readonly routes?: readonly HostRoute[] | undefined;
  /** Name of a network, for messages. Returns the id if the name is unknown. */
  nameOf(networkId: string): string;
}
