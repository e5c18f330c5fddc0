// Finds out whether a program has a socket at the ports of a claim. The numbers are from linux/inet_diag.h.

import { constants } from 'node:os';
import type { Claim, Protocol } from '@skein/kernel';
import { AF, Attributes, familyOf, ipText, struct, type Request } from './codec';
import { NETLINK } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';

const SOCK_DIAG_BY_FAMILY = 20;
const INET_DIAG_SKV6ONLY = 11;
const sockidBytes = 48;
const diagMessageBytes = 72;
/** Sockets that wait for clients: TCP_LISTEN and TCP_BOUND_INACTIVE, and for UDP TCP_CLOSE. */
const protocols = {
  tcp: { number: 6, states: (1 << 10) | (1 << 13) },
  udp: { number: 17, states: 1 << 7 },
};

interface BoundSocket {
  readonly protocol: Protocol;
  /** Two for a socket on all addresses of both families. */
  readonly addresses: readonly string[];
  readonly port: number;
}

/** For each claim whose ports are not all free, the reason. */
export async function refusedClaims(
  namespace: OpenNamespace,
  claims: readonly Claim[],
): Promise<Map<Claim, string>> {
  const refused = new Map<Claim, string>();
  const sockets = claims.length === 0 ? [] : await boundSockets(namespace);
  for (const claim of claims) {
    const { protocol, first, count } = claim.ports;
    for (const { port, addresses } of sockets.filter((each) => each.protocol === protocol)) {
      if (port < first || port >= first + count) continue;
      const address = addresses.find((each) => overlap(each, claim.address));
      if (address === undefined) continue;
      const reason = `A program on this host uses the published port ${port}/${protocol} at ${address}`;
      refused.set(claim, `${reason}; stop the program, or publish another port`);
    }
  }
  return refused;
}

function overlap(one: string, other: string): boolean {
  const isAny = (address: string): boolean => address === '0.0.0.0' || address === '::';
  return familyOf(one) === familyOf(other) && (one === other || isAny(one) || isAny(other));
}

function boundSockets(namespace: OpenNamespace): Promise<BoundSocket[]> {
  return namespace.withSocket(NETLINK.SOCK_DIAG, async (socket) => {
    const lists: BoundSocket[][] = [];
    for (const protocol of ['tcp', 'udp'] as const) {
      for (const family of [AF.INET, AF.INET6]) {
        const request = getSockets(protocol, family);
        lists.push(await socket.list(request, (body) => parseSocket(protocol, body)));
      }
    }
    return lists.flat();
  });
}

function getSockets(protocol: Protocol, family: number): Request {
  const { number, states } = protocols[protocol];
  const parts = [struct([1, family], [1, number], [2, 0], [4, states]), Buffer.alloc(sockidBytes)];
  // The kernel lacks the module for this protocol.
  return { type: SOCK_DIAG_BY_FAMILY, parts, tolerates: [constants.errno.ENOENT] };
}

function parseSocket(protocol: Protocol, body: Buffer): BoundSocket {
  const bytes = body.subarray(8, body[0] === AF.INET ? 12 : 24);
  const isMapped = bytes.toString('hex').startsWith(`${'0'.repeat(20)}ffff`);
  const address = ipText(isMapped ? bytes.subarray(12) : bytes);
  const isDual =
    address === '::' && new Attributes(body, diagMessageBytes).number(INET_DIAG_SKV6ONLY) !== 1;
  return {
    protocol,
    addresses: isDual ? ['0.0.0.0', address] : [address],
    port: body.readUInt16BE(4),
  };
}
