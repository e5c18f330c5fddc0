// Limits what a client can make a manager keep in memory by sending requests without reading the answers.

import type { Readable, Writable } from 'node:stream';

/** Requests and streams that a connection can have open. More wait at the client, as gRPC prescribes. */
export const maxOpenRequests = 500;

type Call = Pick<Readable, 'on' | 'once' | 'pause' | 'resume'> &
  Pick<Writable, 'writableNeedDrain'>;

/** Takes the requests of a stream one after the other, and none while the client does not read the answers. */
export function takeInOrder<Request>(
  call: Call,
  handle: (request: Request) => Promise<void>,
): void {
  call.on('data', (request: Request) => {
    call.pause();
    void handle(request).then(() => {
      if (call.writableNeedDrain) call.once('drain', () => call.resume());
      else call.resume();
    });
  });
}
