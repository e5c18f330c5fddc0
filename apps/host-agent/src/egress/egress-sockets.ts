// Gives the checks of egress hosts their sockets, and the addresses of this host.

import { Socket } from 'node:net';
import { egressCheckPort, isUplinkAddress, type EgressCheck } from '@skein/dataplane';
import { hostAddresses, inNamespace, loadLibc, type Libc } from '@skein/netlink';
import { clientSocket } from '@skein/resolver';
import type { CheckAnswer } from './egress-checks';

/** Never rejects. `path` is that of the network's namespace. */
export async function askEgressHost(
  { from, to, mark }: EgressCheck,
  path: string,
  timeoutMs: number,
): Promise<CheckAnswer> {
  try {
    const libc = await loadLibc();
    const target = { address: to, port: egressCheckPort, mark };
    const fd = inNamespace(libc, path, () => clientSocket(libc, 'stream', from, target));
    return await answerOf(new Socket({ fd, allowHalfOpen: true }), timeoutMs);
  } catch (thrown) {
    // An encrypted network has no route to a host without a key.
    return /unreachable/i.test(String(thrown)) ? 'silent' : 'untried';
  }
}

function answerOf(socket: Socket, timeoutMs: number): Promise<CheckAnswer> {
  return new Promise((resolve) => {
    const end = (answer: CheckAnswer): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(answer);
    };
    // If this process has stalled, the answer is read before the immediate.
    const timer = setTimeout(() => setImmediate(end, 'silent'), timeoutMs);
    // A socket that is made from a descriptor reports its connection only to a write.
    socket.write(Uint8Array.of(0), (error) => error ?? end('ready'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') end('ready');
      else end(code === 'EHOSTUNREACH' || code === 'EACCES' ? 'closing' : 'silent');
    });
  });
}

export function ownAddresses(libc: Libc): string[] {
  const isRouted = (text: string): boolean => !text.startsWith('fe80:') && !isUplinkAddress(text);
  return [...new Set(hostAddresses(libc).filter(isRouted))].sort();
}
