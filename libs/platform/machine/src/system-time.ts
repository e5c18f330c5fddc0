// The clock and timers of the machine.

import type { Time } from '@skein/basics';

/** Its timers don't keep the process alive. */
export const systemTime: Time = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after: (ms, action) => {
    const timeout = setTimeout(action, ms).unref();
    return () => clearTimeout(timeout);
  },
  soon: (action) => void setImmediate(action),
};
