// Tells a host whose agent is away from one that is lost: the kernel of the first refuses a connection to the agent's port.

import { connect } from 'node:net';
import { parseAddress } from './swim-udp/socket-address';

/** Errors of this host's own resources say nothing about the other. */
const unreachable: ReadonlySet<unknown> = new Set(['EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT']);

export function kernelAnswers(address: string, timeoutMs: number): Promise<boolean> {
  const target = parseAddress(address);
  if (target === null) return Promise.resolve(true);
  return new Promise((resolve) => {
    const socket = connect(target);
    const end = (hasAnswered: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(hasAnswered);
    };
    // If this process has stalled, the answer is read before the immediate.
    const timer = setTimeout(() => setImmediate(end, false), timeoutMs);
    socket.on('connect', () => end(true));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(!unreachable.has(code)));
  });
}
