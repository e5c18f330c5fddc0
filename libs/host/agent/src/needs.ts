// What many classes of the agent are given. The options of each name those that it needs.

import type { Time } from '@skein/basics';
import type { Kernel } from '@skein/kernel';
import type { Logger, Messenger } from '@skein/messaging';
import type { Poster } from './mailbox';
import type { OwnUses } from './share/own-uses';
import type { ShareIntake } from './share/share-intake';

interface Provided {
  readonly hostId: string;
  readonly bootId: string;
  readonly committed: ShareIntake;
  readonly own: OwnUses;
  readonly mailbox: Poster;
  readonly kernel: Kernel;
  readonly messenger: Pick<Messenger, 'request'>;
  readonly time: Time;
  readonly logger: Logger;
}

export type Needs<Name extends keyof Provided> = Pick<Provided, Name>;
