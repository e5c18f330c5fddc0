// The packets of a TCP connection with one request, and the state in which hosts then track it.

import { egressCheckPort } from '@skein/dataplane';
import { sh } from '../support/shell';
import { tcpFlags } from './packets';
import { twins } from './twin-networks';

/** One packet. Side 0 is the client. */
export interface Segment {
  readonly side: 0 | 1;
  readonly flags: number;
  readonly size: number;
  /** Default: mostly 64. */
  readonly ttl?: number;
  /** It is a copy of the SYN that this side has sent. */
  readonly isRepeated?: boolean;
}

const { SYN, ACK, FIN, RST } = tcpFlags;
const client = (flags: number, size = 0): Segment => ({ side: 0, flags, size });
const server = (flags: number, size = 0): Segment => ({ side: 1, flags, size });

const handshake = [client(SYN), server(SYN | ACK), client(ACK)];

export const openings: readonly (readonly Segment[])[] = [
  handshake,
  handshake,
  // The last packet is lost, and the server repeats its own.
  [client(SYN), server(SYN | ACK), { ...server(SYN | ACK), isRepeated: true }, client(ACK)],
  // The request ends the handshake.
  [client(SYN), server(SYN | ACK)],
];

export function requestSegments(requestBytes: number, answerBytes: number): Segment[] {
  return [client(ACK, requestBytes), server(ACK), server(ACK, answerBytes), client(ACK)];
}

export const endings: readonly (readonly Segment[])[] = [
  [server(ACK | FIN), client(ACK | FIN), server(ACK)],
  [client(ACK | FIN), server(ACK), server(ACK | FIN), client(ACK)],
  // The server goes on sending after the client has closed its side.
  [client(ACK | FIN), server(ACK, 200), client(ACK), server(ACK | FIN, 200), client(ACK)],
  [{ ...client(ACK | RST), ttl: 64 }],
  [{ ...server(RST), ttl: 64 }],
  // It stays open.
  [],
];

/** Returns what the hosts know of the connections from these ports, without their timeouts. */
function trackedStates(vni: number, ports: readonly number[]): string[] {
  return ['h1', 'h2'].flatMap((host) =>
    sh(`nsenter --net=/run/netns/sk-${host}-${vni} cat /proc/net/nf_conntrack`)
      .split('\n')
      // The hosts check their egress hosts from random ports, which can be among these.
      .filter((line) => !line.includes(` dport=${egressCheckPort} `))
      .flatMap((line) => {
        const [, state, port] = / tcp +6 \d+ (\w+) .*? sport=(\d+)/.exec(line) ?? [];
        const flags = line.match(/\[\w+\]/g) ?? [];
        return ports.includes(Number(port)) ? `${host} ${port} ${state} ${flags.join()}` : [];
      })
      .sort(),
  );
}

export interface Tracking {
  readonly fast: string[];
  readonly plain: string[];
  /** The number of connections that the server's host tracks only without the cache. */
  readonly untracked: number;
}

/**
 * Returns the states that must be equal in both networks. If the server has another host than the
 * client, the cache may take a connection past tracking there. That host must only not believe in a
 * connection that has ended. `ports` tells for each whether its last connection has.
 */
export function comparedTracking(
  ports: ReadonlyMap<number, { hasEnded: boolean }>,
  serverHost?: string,
): Tracking {
  const [fast = [], plain = []] = twins.map(({ vni }) => trackedStates(vni, [...ports.keys()]));
  const hasEnded = (state: string): boolean =>
    ports.get(Number(state.split(' ')[1]))?.hasEnded === true;
  const isOfServer = (state: string): boolean => state.startsWith(`${serverHost} `);
  const connectionOf = (state: string): string => state.split(' ', 2).join(' ');
  const isOpen = (state: string): boolean => state.includes('ESTABLISHED [ASSURED]');
  const open = new Set(plain.filter((state) => state.includes('ESTABLISHED')).map(connectionOf));
  const isStale = (state: string): boolean =>
    isOpen(state) && hasEnded(state) && !open.has(connectionOf(state));
  return {
    fast: fast.filter((state) => !isOfServer(state) || isStale(state)),
    plain: plain.filter((state) => !isOfServer(state)),
    untracked: plain.filter(isOfServer).length - fast.filter(isOfServer).length,
  };
}
