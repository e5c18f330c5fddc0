// The tables that turn on nftables' trace for the first packets of one TCP connection. They change
// no packet. The kernel forgets the trace of a packet between namespaces, so each needs its own.

import { AF, be32, protocolNumbers, type Request } from './codec';
import {
  compare,
  expression,
  load,
  matchField,
  register,
  tableRequests,
  type NftChain,
  type NftTable,
} from './nft-rules';

export interface TraceTarget {
  /** The name of the tables. */
  readonly table: string;
  /** The first sequence number of the client. */
  readonly sequence: number;
  /** Also traces VXLAN packets to this port that carry the connection. */
  readonly vxlanPort?: number | undefined;
  /** Frames of these devices are traced before their ingress filters. */
  readonly devices?: readonly string[] | undefined;
  /** The kernel deletes the tables when their socket is closed. Needs Linux 5.12. */
  readonly isOwned: boolean;
}

export const directions = ['request', 'reply'] as const;
export type Direction = (typeof directions)[number];

// From linux/netfilter.h and nf_tables.h.
const NFPROTO = { INET: 1, NETDEV: 5 };
const NFT_META = { NFTRACE: 12, L4PROTO: 16 };
const NFT_TABLE_F_OWNER = 2;
const transportHeader = 2;

/** Before and after all chains that Skein, iptables and firewalld create. */
const priorities = { ingress: -999, prerouting: -999, output: -999, input: 999, postrouting: 999 };
/** The headers of UDP, VXLAN and Ethernet, and then that of IPv4 or IPv6. */
const innerTcpOffsets = [20, 40].map((ipBytes) => 8 + 8 + 14 + ipBytes);

/** Returns the position of the number in a TCP header that identifies a packet, and its bytes. */
export function identifierOf(direction: Direction, sequence: number): [number, Buffer] {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(direction === 'request' ? sequence : sequence + 1);
  return [direction === 'request' ? 4 : 8, bytes];
}

/** The first table is of the family `inet`, which sees all that is routed. */
export function traceTables({ table: name, devices = [] }: TraceTarget): NftTable[] {
  const families = [NFPROTO.INET, AF.BRIDGE, ...(devices.length > 0 ? [NFPROTO.NETDEV] : [])];
  return families.map((family) => ({ family, name }));
}

/** The name of each chain is its direction, a hyphen, and its hook. */
export function traceRequests(table: NftTable, target: TraceTarget): Request[] {
  const places: Pick<NftChain, 'hook' | 'device'>[] =
    table.family === NFPROTO.NETDEV
      ? (target.devices ?? []).map((device) => ({ hook: 'ingress', device }))
      : table.family === AF.BRIDGE
        ? [{ hook: 'prerouting' }, { hook: 'postrouting' }]
        : (['prerouting', 'output', 'input', 'postrouting'] as const).map((hook) => ({ hook }));
  const chains = directions.flatMap((direction) =>
    places.map(({ hook, device }): NftChain => {
      const name = `${direction}-${hook}${device === undefined ? '' : `-${device}`}`;
      const rules = rulesOf(direction, target);
      return { name, type: 'filter', hook, device, priority: priorities[hook], rules };
    }),
  );
  return tableRequests(table, chains, target.isOwned ? NFT_TABLE_F_OWNER : 0);
}

function rulesOf(direction: Direction, { sequence, vxlanPort }: TraceTarget): Buffer[][] {
  const [offset, number] = identifierOf(direction, sequence);
  const traceIfAt = (tcpOffset: number): Buffer[] => [
    ...matchField([transportHeader, tcpOffset + offset], number),
    load(Buffer.of(1)),
    expression('meta', be32(2, NFT_META.NFTRACE), be32(3, register)),
  ];
  const plain = [...matchProtocol(protocolNumbers.tcp), ...traceIfAt(0)];
  if (vxlanPort === undefined) return [plain];
  const isVxlan = [
    ...matchProtocol(protocolNumbers.udp),
    ...matchField([transportHeader, 2], Buffer.of(vxlanPort >> 8, vxlanPort & 0xff)),
  ];
  return [plain, ...innerTcpOffsets.map((tcpOffset) => [...isVxlan, ...traceIfAt(tcpOffset)])];
}

function matchProtocol(protocol: number): Buffer[] {
  const loading = expression('meta', be32(1, register), be32(2, NFT_META.L4PROTO));
  return [loading, compare(Buffer.of(protocol))];
}
