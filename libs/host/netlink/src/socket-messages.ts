// Requests for the sockets of a namespace, and the parser of the kernel's answers. The numbers are from linux/inet_diag.h.

import { constants } from 'node:os';
import type { Protocol } from '@skein/kernel';
import { AF, Attributes, ipText, protocolNumbers, struct } from './codec';
import type { SocketAddress } from './connection-messages';
import { NETLINK } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';

const SOCK_DIAG_BY_FAMILY = 20;
const INET_DIAG_SKV6ONLY = 11;
const sockidBytes = 48;
const uidOffset = 64;
const diagMessageBytes = 72;
/** UDP uses them too. */
export const TCP = {
  ESTABLISHED: 1,
  SYN_SENT: 2,
  SYN_RECV: 3,
  CLOSE: 7,
  CLOSE_WAIT: 8,
  LISTEN: 10,
  BOUND_INACTIVE: 13,
};

export interface FoundSocket {
  readonly state: number;
  /** How often it has repeated its oldest segment that has no answer. */
  readonly retransmits: number;
  /** Of the user who has opened it. */
  readonly uid: number;
  readonly local: SocketAddress;
  readonly remote: SocketAddress;
  /** It is bound to all addresses of both families. */
  readonly isDual: boolean;
}

export async function socketsOf(
  namespace: OpenNamespace,
  protocol: Protocol,
  states: readonly number[],
): Promise<FoundSocket[]> {
  const all: FoundSocket[] = [];
  await visitSockets(namespace, protocol, states, (batch) => void all.push(...batch));
  return all;
}

/** Passes on a few sockets at a time, and keeps none. */
export async function visitSockets(
  namespace: OpenNamespace,
  protocol: Protocol,
  states: readonly number[],
  visit: (batch: readonly FoundSocket[]) => Promise<void> | void,
): Promise<void> {
  const mask = states.reduce((bits, state) => bits | (1 << state), 0);
  using socket = namespace.openSocket(NETLINK.SOCK_DIAG);
  for (const family of [AF.INET, AF.INET6]) {
    const head = struct([1, family], [1, protocolNumbers[protocol]], [2, 0], [4, mask]);
    const buffers = [head, Buffer.alloc(sockidBytes)];
    // The kernel may lack the module for this protocol.
    const request = { type: SOCK_DIAG_BY_FAMILY, buffers, tolerates: [constants.errno.ENOENT] };
    for await (const batch of socket.batches(request, parseSocket)) await visit(batch);
  }
}

function parseSocket(body: Buffer): FoundSocket {
  const addressAt = (at: number): string => {
    const bytes = body.subarray(at, at + (body[0] === AF.INET ? 4 : 16));
    const isMapped = bytes.toString('hex').startsWith(`${'0'.repeat(20)}ffff`);
    return ipText(isMapped ? bytes.subarray(12) : bytes);
  };
  const address = addressAt(8);
  return {
    state: body[1] ?? 0,
    retransmits: body[3] ?? 0,
    uid: body.readUInt32LE(uidOffset),
    local: { address, port: body.readUInt16BE(4) },
    remote: { address: addressAt(24), port: body.readUInt16BE(6) },
    isDual:
      address === '::' && new Attributes(body, diagMessageBytes).number(INET_DIAG_SKV6ONLY) !== 1,
  };
}
