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
const POLLIN = 1;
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
/** No event tells that a namespace's file is deleted. If there are more files, they take turns. */
const filesPerCheck = 16;

interface Watched {
  readonly sockets: readonly number[];
  /** Identifies the namespace, whose file may be deleted or replaced. */
  readonly inode: number;
}

export class NetlinkWatch implements ChangeWatch {
  /** By namespace. */
  readonly #watched = new Map<string, Watched>();
  #libc: Libc | undefined;
  #hasWarned = false;
  #checks = 0;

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
    for (const netns of this.#watched.keys()) this.release(netns);
  }

  changed(namespaces: ReadonlySet<string>): string[] {
    const libc = this.#libc;
    if (libc === undefined) return [...namespaces];
    for (const netns of this.#watched.keys()) if (!namespaces.has(netns)) this.release(netns);
    const sockets = [...this.#watched.values()].flatMap((watched) => watched.sockets);
    const changed = new Set(
      readyAmong(libc, sockets).filter((socket) => takeMessages(libc, socket)),
    );
    const rounds = Math.ceil(namespaces.size / filesPerCheck);
    this.#checks += 1;
    return [...namespaces].filter((netns, at) => {
      const watched = this.#watched.get(netns);
      const isDue = (this.#checks + at) % rounds === 0;
      const isSame = watched !== undefined && (!isDue || watched.inode === this.#inodeOf(netns));
      if (isSame) return watched.sockets.some((socket) => changed.has(socket));
      this.release(netns);
      this.#open(libc, netns);
      return true;
    });
  }

  release(netns: string): void {
    for (const socket of this.#watched.get(netns)?.sockets ?? []) closeSync(socket);
    this.#watched.delete(netns);
  }

  #fileOf(netns: string): string {
    return netns === hostNetns ? hostPath : this.pathOf(netns);
  }

  #inodeOf(netns: string): number | undefined {
    return statSync(this.#fileOf(netns), { throwIfNoEntry: false })?.ino;
  }

  #open(libc: Libc, netns: string): void {
    const path = this.#fileOf(netns);
    const inode = this.#inodeOf(netns);
    if (inode === undefined) return;
    const sockets: number[] = [];
    this.#watched.set(netns, { sockets, inode });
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
      this.release(netns);
      if (this.#hasWarned || !String(thrown).includes('EPERM')) return;
      this.#hasWarned = true;
      const facts = { fault: String(thrown), remedy: 'give the agent CAP_NET_BROADCAST' };
      this.logger?.warn(facts, 'cannot watch the kernel for changes: reading it at each check');
    }
  }
}

/** Returns the sockets that have a message or an error, or all if the kernel does not tell. */
function readyAmong(libc: Libc, sockets: readonly number[]): readonly number[] {
  // A `pollfd` is a descriptor, and 16 bits each for the wanted and the returned events.
  const descriptors = new Int32Array(sockets.length * 2);
  const events = new Int16Array(descriptors.buffer);
  for (const [at, socket] of sockets.entries()) {
    descriptors[at * 2] = socket;
    events[at * 4 + 2] = POLLIN;
  }
  if (libc.pollNow(descriptors, sockets.length, 0) < 0) return sockets;
  return sockets.filter((_, at) => events[at * 4 + 3] !== 0);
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
