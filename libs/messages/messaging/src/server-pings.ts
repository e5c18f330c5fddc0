// Leaves a NATS server that has become silent. The client could ping by itself, but with a timer
// for each connection. These pings share the tick of all regular work, so that the process and its
// server each wake up once for them.

import { every, type Time } from '@skein/basics';
import { maxUnansweredPings, pingIntervalMs } from './settings';

export interface PingedConnection {
  isConnected(): boolean;
  /** Rejects if the connection is lost meanwhile. */
  ping(): Promise<unknown>;
  leave(): void;
}

/** Returns a function that stops the pings. */
export function pingServer(connection: PingedConnection, time: Pick<Time, 'after'>): () => void {
  let unanswered = 0;
  const reset = (): void => void (unanswered = 0);
  return every(time, pingIntervalMs, () => {
    if (!connection.isConnected()) return reset();
    if (unanswered === maxUnansweredPings) {
      reset();
      return connection.leave();
    }
    unanswered += 1;
    connection.ping().then(reset, reset);
  });
}
