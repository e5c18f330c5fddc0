// What the socket for proxies tells `skein discovery list` on its own machine.

import type { UnreadyFact } from '@skein/share';

export type LeftOutReason =
  | UnreadyFact
  | 'host_lost'
  | 'host_drained'
  | 'not_reported'
  | 'too_large'
  | 'one_off'
  | 'second_copy'
  | 'check_failing'
  | 'duplicate_id';

/** A container in one network. */
export interface DiscoveredContainer {
  /** Absent if it has not been reported. The name is then that of its endpoint. */
  readonly id?: string | undefined;
  readonly name: string;
  readonly host: string;
  readonly network: string;
  readonly addresses: readonly string[];
  readonly ports: readonly string[];
  /** Why proxies do not get it. Absent: they do. */
  readonly reason?: LeftOutReason | undefined;
}

export interface DiscoveryReport {
  /** False: the list is as the last agent has left it. */
  readonly hasAgent: boolean;
  readonly networks: readonly string[];
  readonly containers: readonly DiscoveredContainer[];
}
