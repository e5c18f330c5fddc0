// What the kernel knows about the TCP servers and clients of a sandbox. Nothing is sent to them.

import { readOwnFile } from '@skein/machine';
import type { SocketAddress } from './connection-messages';
import { inspect } from './inspect';
import { socketsOf, TCP } from './socket-messages';

export interface TcpState {
  /** Sorted by port. A socket for both families has the address `::`. */
  readonly listeners: readonly (SocketAddress & { readonly isIpv6Only?: boolean })[];
  /** The servers from which it has waited for an answer for more than a second. */
  readonly awaited: readonly SocketAddress[];
  /** The number of segments that it has sent again. */
  readonly retransmitted: number;
  /** The number of connections that it has accepted or begun. */
  readonly opened: number;
  /** The number of resets that it has sent to others, for ports without a socket. */
  readonly refused: number;
  /** The numbers of connections that it has begun, of those that have failed, and of its resets. */
  readonly attempts: { readonly begun: number; readonly failed: number; readonly resets: number };
}

/** The resolvers of Docker and Skein listen there. */
const resolverAddress = '127.0.0.11';

/** Null if there is no network namespace at this path. `before` is its last state. */
export function tcpStateOf(sandbox: string, before?: TcpState): Promise<TcpState | null> {
  return inspect(sandbox, async (namespace) => {
    const listeners = (await socketsOf(namespace, 'tcp', [TCP.LISTEN]))
      .map(({ local, isDual }) =>
        local.address === '::' && !isDual ? { ...local, isIpv6Only: true } : local,
      )
      .filter(({ address }) => address !== resolverAddress)
      .sort((a, b) => a.port - b.port || (a.address < b.address ? -1 : 1));
    const read = (file: string) =>
      namespace.inside(() => readOwnFile(`/proc/thread-self/net/${file}`));
    const tcp = countersIn(read('snmp'), 'Tcp');
    const resets = tcp('OutRsts');
    const more = resets === 0 ? () => 0 : countersIn(read('netstat'), 'TcpExt');
    const others = more('TCPAbortOnData') + more('TCPAbortOnClose') + tcp('AttemptFails');
    const retransmitted = tcp('RetransSegs');
    // To list these sockets, the kernel walks through those of all namespaces.
    const mayWait = retransmitted !== (before?.retransmitted ?? 0) || !!before?.awaited.length;
    const connecting = mayWait ? await socketsOf(namespace, 'tcp', [TCP.SYN_SENT]) : [];
    return {
      listeners,
      awaited: connecting.filter(({ retransmits }) => retransmits > 0).map(({ remote }) => remote),
      retransmitted,
      opened: tcp('ActiveOpens') + tcp('PassiveOpens'),
      refused: resets - others,
      attempts: { begun: tcp('ActiveOpens'), failed: tcp('AttemptFails'), resets },
    };
  });
}

/** A group of counters is a line of names, and a line of values. */
function countersIn(text: string, group: string): (name: string) => number {
  const [names = [], values = []] = text
    .split('\n')
    .filter((line) => line.startsWith(`${group}:`))
    .map((line) => line.split(' '));
  return (name) => Number(values[names.indexOf(name)] ?? 0);
}
