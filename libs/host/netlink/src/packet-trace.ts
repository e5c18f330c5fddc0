// Follows the first packets of one TCP connection through the nftables chains of one namespace. The
// kernel tells every listener about all traced packets, so this class picks out its own. The
// numbers are from linux/netfilter/nf_tables.h.

import { constants } from 'node:os';
import { Attributes, ipText, messagesIn } from './codec';
import { setReceiveBytes, type Libc } from './libc';
import { listenToGroups, NETLINK, NetlinkSocket } from './netlink-socket';
import { tableRemoval, type NftTable } from './nft-rules';
import {
  familyAndName,
  familyName,
  nfgenmsgBytes,
  nftCommitLater,
  tablesOf,
} from './nftables-messages';
import type { OpenNamespace } from './open-namespace';
import {
  directions,
  identifierOf,
  traceRequests,
  traceTables,
  type Direction,
  type TraceTarget,
} from './trace-rules';

export interface SeenRequest {
  readonly state: 'entered' | 'left' | 'delivered';
  readonly address: string;
  readonly port: number;
  readonly device?: string | undefined;
  readonly isInVxlan: boolean;
}

export interface Drop {
  readonly family: string;
  readonly table: string;
  readonly chain: string;
  /** Absent: the policy of the chain has dropped the packet. */
  readonly handle: number | undefined;
  readonly isReply: boolean;
}

const NFNLGRP_NFTRACE = 0x100;
const NFTA_TRACE = {
  TABLE: 1,
  CHAIN: 2,
  RULE_HANDLE: 3,
  TYPE: 4,
  VERDICT: 5,
  ID: 6,
  NETWORK_HEADER: 8,
  TRANSPORT_HEADER: 9,
  OIF: 12,
  POLICY: 16,
};
const NFT_TRACETYPE_POLICY = 1;
const NFTA_VERDICT_CODE = 1;
const NF_DROP = 0;
const tcpHeaderBytes = 20;
const tcpFlags = { offset: 13, SYN: 2, RST: 4 };

/** A packet causes an event in each chain that it passes, and other traces may run too. */
const receiveBytes = 4 * 1024 * 1024;
const readEveryMs = 20;
const received = Buffer.alloc(32 * 1024);

export class PacketTrace {
  drop: Drop | undefined;
  /** Why events may be missing. */
  gap: string | undefined;
  #seen: (SeenRequest & { readonly link: number | undefined }) | undefined;
  readonly #socket: NetlinkSocket;
  readonly #events: number;
  readonly #timer: NodeJS.Timeout;
  readonly #tables: NftTable[] = [];
  /** By the kernel's id of a packet. Only the first event in each base chain has its headers. */
  readonly #packets = new Map<number, Direction>();

  constructor(
    private readonly libc: Libc,
    private readonly namespace: OpenNamespace,
    private readonly target: TraceTarget,
  ) {
    this.#socket = namespace.inside(() => new NetlinkSocket(libc, NETLINK.NETFILTER));
    try {
      this.#events = namespace.inside(() =>
        listenToGroups(libc, NETLINK.NETFILTER, NFNLGRP_NFTRACE),
      );
    } catch (thrown) {
      this.#socket.close();
      throw thrown;
    }
    setReceiveBytes(libc, this.#events, receiveBytes);
    this.#timer = setInterval(() => this.#read(), readEveryMs);
  }

  /** The last that was seen of the request. */
  get request(): SeenRequest | undefined {
    if (this.#seen === undefined) return undefined;
    const { link, ...seen } = this.#seen;
    return { ...seen, device: link === undefined ? undefined : this.namespace.link(link)?.name };
  }

  async start(): Promise<void> {
    const all = traceTables(this.target);
    // The kernel may lack the other families, and a device may be gone.
    for (const tables of [all, all.slice(0, 1)]) {
      const requests = tables.flatMap((table) => traceRequests(table, this.target));
      const refusal = await nftCommitLater(this.#socket, requests);
      if (refusal === undefined) return void this.#tables.push(...tables);
      this.gap = `the kernel refuses tables of the trace (${refusal.message})`;
    }
  }

  #read(): void {
    for (;;) {
      const size = this.libc.recv(this.#events, received, received.length, 0);
      if (size >= 0)
        for (const { body } of messagesIn(received.subarray(0, size))) this.#take(body);
      else if (this.libc.errno() !== constants.errno.ENOBUFS) return;
      else this.gap ??= 'the kernel has lost events of the trace';
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#read();
    await nftCommitLater(this.#socket, this.#tables.flatMap(tableRemoval));
    for (const socket of [this.#events, this.#socket.descriptor]) this.libc.closeLater(socket);
  }

  #take(body: Buffer): void {
    const event = new Attributes(body, nfgenmsgBytes);
    const id = event.bigEndian(NFTA_TRACE.ID) ?? 0;
    const [table = '', chain = ''] = [event.text(NFTA_TRACE.TABLE), event.text(NFTA_TRACE.CHAIN)];
    const isOwnTable = table === this.target.table;
    const handle = event.bytes(NFTA_TRACE.RULE_HANDLE)?.readBigUInt64BE();
    const [ofChain, hook] = chain.split('-');
    const header = event.bytes(NFTA_TRACE.TRANSPORT_HEADER);
    const isTcp = header !== undefined && isTcpPacket(event);
    // The event of a VXLAN packet lacks the inner headers, so only our rule tells whose it is.
    const direction = isTcp
      ? this.#directionOf(header)
      : isOwnTable && handle !== undefined
        ? (ofChain as Direction)
        : this.#packets.get(id);
    if (direction === undefined) return void this.#packets.delete(id);
    this.#packets.set(id, direction);
    if (isOwnTable && direction === 'request' && ofChain === direction && header !== undefined)
      this.#see(event, hook, header.readUInt16BE(2), !isTcp);
    if (!isDropped(event) || this.drop?.isReply === false) return;
    this.drop = {
      family: familyName(body[0] ?? 0),
      table,
      chain,
      handle: handle === undefined ? undefined : Number(handle),
      isReply: direction === 'reply',
    };
  }

  #directionOf(tcpHeader: Buffer): Direction | undefined {
    if (tcpHeader.length < tcpHeaderBytes) return undefined;
    if ((tcpHeader.readUInt8(tcpFlags.offset) & (tcpFlags.SYN | tcpFlags.RST)) === 0) return;
    return directions.find((direction) => {
      const [offset, number] = identifierOf(direction, this.target.sequence);
      return number.equals(tcpHeader.subarray(offset, offset + number.length));
    });
  }

  #see(event: Attributes, hook: string | undefined, port: number, isInVxlan: boolean): void {
    const ip = event.bytes(NFTA_TRACE.NETWORK_HEADER) ?? Buffer.alloc(0);
    const address = ipText(isVersion4(ip) ? ip.subarray(16, 20) : ip.subarray(24, 40));
    const state = hook === 'input' ? 'delivered' : hook === 'postrouting' ? 'left' : 'entered';
    // A packet that leaves through a bridge then leaves through its port, whose name tells less.
    if (state === 'left' && this.#seen?.state === 'left') return;
    const link = state === 'left' ? event.bigEndian(NFTA_TRACE.OIF) : undefined;
    this.#seen = { state, address, port, link, isInVxlan };
  }
}

/** Deletes the tables whose names begin with `prefix`. Returns whether there were any. */
export async function removeTraceTables(
  libc: Libc,
  namespace: OpenNamespace,
  prefix: string,
): Promise<boolean> {
  const socket = namespace.inside(() => new NetlinkSocket(libc, NETLINK.NETFILTER));
  try {
    const tables = tablesOf(socket, prefix).map(({ table }) => familyAndName(table));
    for (const [family, name] of tables)
      await nftCommitLater(socket, tableRemoval({ family, name }));
    return tables.length > 0;
  } finally {
    libc.closeLater(socket.descriptor);
  }
}

const isVersion4 = (ipHeader: Buffer): boolean => (ipHeader[0] ?? 0) >> 4 === 4;

function isTcpPacket(event: Attributes): boolean {
  const ip = event.bytes(NFTA_TRACE.NETWORK_HEADER);
  return ip !== undefined && ip[isVersion4(ip) ? 9 : 6] === 6;
}

/** A rule that rejects has this verdict too. */
function isDropped(event: Attributes): boolean {
  const verdict =
    event.bigEndian(NFTA_TRACE.TYPE) === NFT_TRACETYPE_POLICY
      ? event.bigEndian(NFTA_TRACE.POLICY)
      : event.nested(NFTA_TRACE.VERDICT).bigEndian(NFTA_VERDICT_CODE);
  // The higher bytes may have an error number.
  return verdict !== undefined && (verdict & 0xff) === NF_DROP;
}
