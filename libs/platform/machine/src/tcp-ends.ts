// Keeps the two ends of a TCP connection apart, for programs that relay one. An orderly end in
// place of a reset would make a part of a dump look like the whole.

import type { Socket } from 'node:net';

/** Resets the connection, unless this side has ended its data. */
export function cutOff(socket: Socket): void {
  // Node cannot reset a socket that is shutting down, and would then never exit.
  if (socket.writableEnded || socket.connecting) socket.destroy();
  else if (!socket.destroyed) socket.resetAndDestroy();
}

/**
 * Calls back when the peer has ended its data without a reset. Node also emits `end` for a reset
 * that arrives together with data. An empty write then fails, and the socket emits that error.
 */
export function onOrderlyEnd(socket: Socket, ended: () => void): void {
  const check = (): void => {
    if (socket.writableEnded) ended();
    // A write that is under way fails just as well, and another one would have to wait for it.
    else if (socket.writableLength > 0) setImmediate(() => socket.errored ?? ended());
    else socket.write('', (error) => error ?? ended());
  };
  if (socket.readableEnded) check();
  else socket.once('end', check);
}
