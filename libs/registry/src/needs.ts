// What many parts of the registry are given. A part's options name those that it needs.

import type { Time } from '@skein/basics';
import type { Logger, Messenger, RequestContext } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { Feeds } from './feeds/feeds';
import type { Roster } from './hosts/roster';
import type { SendCommand } from './network-commands';
import type { Fence, IdGenerator } from './ports';
import type { HostEntry } from './state/entries';
import type { FreshView } from './state/fresh-view';

interface Provided {
  readonly view: FreshView;
  readonly store: Store;
  readonly fence: Fence;
  readonly send: SendCommand;
  readonly feeds: Feeds;
  readonly roster: Roster;
  readonly messenger: Pick<Messenger, 'request'>;
  readonly time: Time;
  readonly ids: IdGenerator;
  readonly logger: Logger;
  /** Whether this process is certainly the active registry now. */
  readonly isActive: () => boolean;
  /** Duration of the leases that hosts get. */
  readonly leaseMs: number;
  /** How long an implied service keeps its addresses without containers, stopped ones included. */
  readonly keepMs: number;
  /** Time until a down host has certainly silenced its fenced endpoints. Null if it is not down. */
  readonly silentInMs: (host: HostEntry) => number | null;
  readonly restore: { demandMerged(context: RequestContext): Promise<void> };
}

export type Needs<Name extends keyof Provided> = Pick<Provided, Name>;
