// What many classes of the registry are given. A class's options name those that it needs.

import type { Time } from '@skein/basics';
import type { Logger, Messenger } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { Feeds } from './feeds/feeds';
import type { Roster } from './hosts/roster';
import type { SendCommand } from './network-commands';
import type { Fence, IdGenerator } from './ports';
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
}

export type Needs<Name extends keyof Provided> = Pick<Provided, Name>;
