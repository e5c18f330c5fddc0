// Makes the ports of `docker run -p` arrive at the container's address in Skein, and sends their
// replies back through Docker's bridge. In the words of `nft`, in the container's namespace:
//
//   nat prerouting      ip daddr BRIDGE-ADDRESS dnat to OWN-ADDRESS
//   filter prerouting   ct direction reply ct original ip daddr BRIDGE-ADDRESS  mark the reply
//   route output        the same, and: ip saddr BRIDGE-ADDRESS ct state established  mark it
//
// The last rule keeps the connections that the container had opened through Docker's bridge. The
// container's own NAT comes first, so a container that forwards its ports goes on doing so.

import { AF, be32, familyOf, struct, u8, type Request } from './codec';
import { getUdpFlows, parseConnection, removalOf } from './connection-messages';
import { families, replyMark } from './bridged-routes';
import type { NetlinkSocket } from './netlink-socket';
import {
  bytesOfAddress,
  compare,
  constant,
  expression,
  load,
  matchField,
  register,
  tableRemoval,
  tableRequests,
  type NftChain,
} from './nft-rules';

export interface Translation {
  /** The container's address on Docker's bridge, and the one in Skein. */
  readonly from: string;
  readonly to: string;
  /**
   * A UDP server that listens on all addresses answers from the address of its default route. So
   * UDP is translated only if that route is Skein's.
   */
  readonly includesUdp: boolean;
}

export const mappedPortsTable = 'skein-mapped';

// From linux/netfilter/nf_tables.h and nf_conntrack_common.h.
const NFT_CT = { STATE: 0, DIRECTION: 1, DST: 9 };
const NFT_META = { MARK: 3, L4PROTO: 16 };
const NFT_NAT_DNAT = 1;
const IP_CT_DIR = { ORIGINAL: 0, REPLY: 1 };
const establishedBit = 2;
const IPPROTO_TCP = 6;
/** Each follows the container's own chains of its kind. */
const priorities = { marks: -140, destinationNat: -90 };

/** Returns one transaction that replaces the tables of the families in `stale` and `wanted`. */
export function translationRequests(
  wanted: readonly Translation[],
  stale: readonly number[],
): Request[] {
  return families.flatMap(({ number: family }) => {
    const table = { family, name: mappedPortsTable };
    const translation = wanted.find(({ from }) => familyOf(from) === family);
    return [
      ...(stale.includes(family) ? tableRemoval(table) : []),
      ...(translation ? tableRequests(table, chainsOf(translation)) : []),
    ];
  });
}

function chainsOf({ from, to, includesUdp }: Translation): NftChain[] {
  const family = familyOf(from);
  const bridged = bytesOfAddress(from);
  const [sourceOffset, destinationOffset] = family === AF.INET ? [12, 16] : [8, 24];
  const translating = [
    ...matchField([1, destinationOffset], bridged),
    ...(includesUdp ? [] : [meta(NFT_META.L4PROTO), compare(Buffer.of(IPPROTO_TCP))]),
    load(bytesOfAddress(to)),
    expression('nat', be32(1, NFT_NAT_DNAT), be32(2, family), be32(3, register)),
  ];
  const replies = [
    connection(NFT_CT.DIRECTION),
    compare(Buffer.of(IP_CT_DIR.REPLY)),
    connection(NFT_CT.DST, u8(3, IP_CT_DIR.ORIGINAL)),
    compare(bridged),
    ...marking(),
  ];
  const earlier = [
    ...matchField([1, sourceOffset], bridged),
    connection(NFT_CT.STATE),
    compare(struct([4, establishedBit])),
    ...marking(),
  ];
  const { marks, destinationNat } = priorities;
  return [
    {
      name: 'ports',
      type: 'nat',
      hook: 'prerouting',
      priority: destinationNat,
      rules: [translating],
    },
    { name: 'forwarded', type: 'filter', hook: 'prerouting', priority: marks, rules: [replies] },
    { name: 'output', type: 'route', hook: 'output', priority: marks, rules: [replies, earlier] },
  ];
}

function meta(key: number): Buffer {
  return expression('meta', be32(1, register), be32(2, key));
}

function connection(key: number, ...more: Buffer[]): Buffer {
  return expression('ct', be32(1, register), be32(2, key), ...more);
}

/** Sets the bit of `replyMark`, and keeps the other bits of the packet's mark. */
function marking(): Buffer[] {
  const registers = [be32(1, register), be32(2, register), be32(3, 4)];
  const operands = [
    constant(4, struct([4, ~replyMark >>> 0])),
    constant(5, struct([4, replyMark])),
  ];
  return [
    meta(NFT_META.MARK),
    expression('bitwise', ...registers, ...operands),
    expression('meta', be32(2, NFT_META.MARK), be32(3, register)),
  ];
}

/**
 * Forgets the UDP flows to `from` that do not arrive at `to`. The kernel translates a flow only at
 * its first datagram, and a client that goes on sending would never get an answer.
 */
export async function forgetOtherFlows(
  socket: NetlinkSocket,
  from: string,
  to: string,
): Promise<void> {
  const removals = await socket.list(getUdpFlows(familyOf(from)), (body) => {
    const flow = parseConnection(body, (destination) => destination === from);
    const isOther = flow?.protocol === 'udp' && (flow.target?.address ?? from) !== to;
    return isOther ? removalOf(flow) : undefined;
  });
  socket.tryAll(removals);
}
