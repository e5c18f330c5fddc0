// Tells in which namespaces of networks anything has changed, and whether the host's firewall has. The kernel announces changes of links,
// addresses, routes, neighbors, forwarding entries and nftables on netlink sockets. What has changed does not matter.

import { closeSync, statSync } from 'node:fs';
import { constants, endianness } from 'node:os';
import type { ChangeWatch } from '@skein/agent';
import { hostNetns } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import { check, enableOption, inNamespace, loadLibc, openSocket, type Libc } from '@skein/netlink';

// From the Linux headers.
const AF_NETLINK = 16;
const SOCK_RAW = 3;
const SOL_NETLINK = 270;
const NETLINK_LISTEN_ALL_NSID = 8;
const AF_BRIDGE = 7;
const RTM_NEWNEIGH = 28;
const RTM_DELNEIGH = 29;
/** NUD_REACHABLE, _STALE, _DELAY and _PROBE. */
const learnedStates = 0x2 | 0x4 | 0x8 | 0x10;
/** Byte offsets in `nlmsghdr` and the `ndmsg` after it. */
const offsets = { type: 4, sender: 12, family: 16, state: 24, end: 28 } as const;
const isLittleEndian = endianness() === 'LE';

interface Topic {
  readonly protocol: number;
  readonly groups: number;
  /** Includes the sandboxes at the other ends of the veths. A socket in a sandbox would keep it alive after its container. */
  readonly includesPeers: boolean;
}

/**
 * NETLINK_ROUTE with RTMGRP_LINK, _NEIGH, _TC, _IPV4_IFADDR, _IPV4_ROUTE, _IPV6_IFADDR and
 * _IPV6_ROUTE, and the rules of both families.
 */
const devices: Topic = {
  protocol: 0,
  groups: 0x1 | 0x4 | 0x8 | 0x10 | 0x40 | 0x100 | 0x400 | 0x80 | 0x40000,
  includesPeers: true,
};
/** NETLINK_NETFILTER with NFNLGRP_NFTABLES. */
const firewall: Topic = { protocol: 12, groups: 0x40, includesPeers: false };

const hostPath = '/proc/self/ns/net';
/** More than a socket's usual buffer holds. Ends the reading if changes arrive faster than they are read. */
const maxMessagesPerRead = 1_000;

interface Watched {
  readonly sockets: readonly number[];
  /** Identifies the namespace, whose file may be deleted or replaced. */
  readonly inode: number;
}

export class NetlinkWatch implements ChangeWatch {
  /** By path of the namespace. */
  readonly #watched = new Map<string, Watched>();
  #libc: Libc | undefined;
  #hasWarned = false;

  constructor(
    private readonly pathOf: (netns: string) => string,
    private readonly logger?: Pick<Logger, 'warn'>,
  ) {}

  /** Until this has succeeded, everything counts as changed. Never rejects. */
  async start(): Promise<void> {
    this.#libc = await loadLibc().catch(() => undefined);
  }

  stop(): void {
    this.#libc = undefined;
    for (const path of this.#watched.keys()) this.#close(path);
  }

  changed(namespaces: ReadonlySet<string>): string[] {
    const libc = this.#libc;
    if (libc === undefined) return [...namespaces];
    const pathOf = (netns: string): string => (netns === hostNetns ? hostPath : this.pathOf(netns));
    const paths = new Set([...namespaces].map(pathOf));
    for (const path of this.#watched.keys()) if (!paths.has(path)) this.#close(path);
    return [...namespaces].filter((netns) => this.#takeChanges(libc, pathOf(netns)));
  }

  release(netns: string): void {
    this.#close(this.pathOf(netns));
  }

  #close(path: string): void {
    for (const socket of this.#watched.get(path)?.sockets ?? []) closeSync(socket);
    this.#watched.delete(path);
  }

  #takeChanges(libc: Libc, path: string): boolean {
    const watched = this.#watched.get(path);
    const inode = statSync(path, { throwIfNoEntry: false })?.ino;
    if (watched !== undefined && watched.inode === inode) {
      return watched.sockets.map((socket) => takeMessages(libc, socket)).includes(true);
    }
    this.#close(path);
    if (inode !== undefined) this.#open(libc, path, inode);
    return true;
  }

  #open(libc: Libc, path: string, inode: number): void {
    const sockets: number[] = [];
    this.#watched.set(path, { sockets, inode });
    const topics = path === hostPath ? [firewall] : [firewall, devices];
    try {
      inNamespace(libc, path, () => {
        for (const { protocol, groups, includesPeers } of topics) {
          const socket = openSocket(libc, AF_NETLINK, SOCK_RAW, protocol);
          sockets.push(socket);
          if (includesPeers) enableOption(libc, socket, SOL_NETLINK, NETLINK_LISTEN_ALL_NSID);
          const address = netlinkAddress(groups);
          check(libc, 'bind', libc.bind(socket, address, address.length));
        }
      });
    } catch (thrown) {
      // The namespace may not be watched, so it counts as changed every time.
      this.#close(path);
      if (this.#hasWarned || !String(thrown).includes('EPERM')) return;
      this.#hasWarned = true;
      const facts = { fault: String(thrown), remedy: 'give the agent CAP_NET_BROADCAST' };
      this.logger?.warn(facts, 'cannot watch the kernel for changes: reading it at each check');
    }
  }
}

/** Empties the socket. Returns whether it had messages that matter, or has lost some because it was full. */
function takeMessages(libc: Libc, socket: number): boolean {
  const head = new Uint8Array(new ArrayBuffer(offsets.end));
  let hasChanged = false;
  for (let taken = 0; taken < maxMessagesPerRead; taken += 1) {
    const size = libc.recv(socket, head, head.length, 0);
    if (size < 0 && libc.errno() === constants.errno.EAGAIN) return hasChanged;
    hasChanged ||= size < head.length || !isOfLearnedNeighbor(new DataView(head.buffer));
  }
  return true;
}

/** The kernel changes the neighbor caches of the host and its containers all the time. Skein's own entries are permanent. */
function isOfLearnedNeighbor(head: DataView): boolean {
  const type = head.getUint16(offsets.type, isLittleEndian);
  if (type !== RTM_NEWNEIGH && type !== RTM_DELNEIGH) return false;
  const isFromKernel = head.getUint32(offsets.sender) === 0;
  const isLearned = (head.getUint16(offsets.state, isLittleEndian) & learnedStates) !== 0;
  return isFromKernel && isLearned && head.getUint8(offsets.family) !== AF_BRIDGE;
}

/** `sockaddr_nl`, in host byte order. */
function netlinkAddress(groups: number): Buffer {
  const { buffer } = Uint32Array.of(0, 0, groups);
  new Uint16Array(buffer)[0] = AF_NETLINK;
  return Buffer.from(buffer);
}
