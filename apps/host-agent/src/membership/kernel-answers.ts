// Tells a host whose agent is away from one that is lost: the kernel of the first refuses a connection to the agent's port.

import { connect } from 'node:net';
import { parseAddress } from './swim-udp/socket-address';
import type { Detour } from './swim-udp/swim-udp';

/** Errors of this host's own resources say nothing about the other. */
const unreachable: ReadonlySet<unknown> = new Set(['EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT']);

export function kernelAnswers(
  address: string,
  timeoutMs: number,
  detour?: Pick<Detour, 'connect'>,
): Promise<boolean> {
  const target = parseAddress(address);
  if (target === null) return Promise.resolve(true);
  return new Promise((resolve) => {
    const indirect = detour?.connect(address);
    const socket = indirect ?? connect(target);
    const end = (hasAnswered: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(hasAnswered);
    };
    // If this process has stalled, the answer is read before the immediate.
    const timer = setTimeout(() => setImmediate(end, false), timeoutMs);
    // A socket that is made from a descriptor does not report its connection, but its first write waits for it.
    indirect?.write(Uint8Array.of(0), (error) => error ?? end(true));
    socket.on('connect', () => end(true));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(!unreachable.has(code)));
  });
}

/** Long enough for TCP to repeat a lost packet. */
const acceptWithinMs = 2_000;

/** Whether a program accepts a connection to `address:port`. */
export function accepts(address: string): Promise<boolean> {
  const target = parseAddress(address);
  if (target === null) return Promise.resolve(false);
  const socket = connect({ ...target, timeout: acceptWithinMs });
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(true));
    socket.on('timeout', () => resolve(false)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}
