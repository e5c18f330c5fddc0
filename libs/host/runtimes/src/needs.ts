// The objects that many classes of this library are given. Each class names those that it needs.

import type { HostEndpoints } from '@skein/agent';
import type { Time } from '@skein/basics';
import type { Logger } from '@skein/messaging';

interface Provided {
  readonly hostId: string;
  readonly bootId: string;
  readonly endpoints: HostEndpoints;
  readonly time: Time;
  readonly logger: Logger;
}

export type Needs<Name extends keyof Provided> = Pick<Provided, Name>;
